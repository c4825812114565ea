package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"github.com/hexrdev/hexrd/cluster"
	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/bounded"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/internal/textfile"
	"github.com/hexrdev/hexrd/seal"
)

const (
	maxToken     = 4096 // bytes in the token's file
	reachTimeout = 2 * time.Second
)

var errNoQuorum = refusal.NoLeader.With("the cluster has no quorum and cannot admit this node: if this persists, start the other members. " +
	"If most of them have lost their disks, see `hexrd recover --help`")

// askToJoin asks to be admitted, unless the same token was refused a short while ago.
func (w *WaitingNode) askToJoin(ctx context.Context) (admitted bool, err error) {
	if IsRestoring(w.local.DataDir) {
		w.explain(errRestoring)
		return false, nil
	}
	if len(w.join.Addresses) == 0 || w.refused == w.join.token() && time.Since(w.refusedAt) < refusedPause {
		return false, nil
	}
	resp, err := w.joinAny(ctx)
	if w.join.Token != nil && isFinal(err) {
		return false, fmt.Errorf("join: %w", err)
	}
	if resp == nil {
		w.explain(err)
		return false, nil
	}
	if err = w.accept(resp); errors.Is(err, errRestoring) {
		return false, nil
	}
	return true, err
}

// joinAny asks one node of --join after the other, until one admits this node or refuses. It
// returns nothing at all if every one of them says that it belongs to no cluster either.
func (w *WaitingNode) joinAny(ctx context.Context) (*clusterpb.JoinResponse, error) {
	token := w.join.token() // the cluster may need none
	w.refusedAt = time.Time{}
	var advice, why error
	for _, addr := range w.join.Addresses {
		resp, err := w.ask(ctx, addr, token.text)
		switch {
		case err == nil:
			return resp, nil
		case errors.Is(err, refusal.UnknownOutcome): // its text may quote an identity
			why = fmt.Errorf("%s did not respond", addr)
		case errors.Is(err, refusal.NoCluster):
		case isFinal(err):
			w.refused, w.refusedAt = token, time.Now()
			if token.unreadable != "" {
				return nil, fmt.Errorf("cannot read the join token, which must be a regular file that this node's user can read: %s; without it %s refused: %w", token.unreadable, addr, err)
			}
			return nil, fmt.Errorf("%s refused: %w", addr, err)
		case errors.Is(err, refusal.NotReached):
			why = fmt.Errorf("%s: %w", addr, refusal.NotReached.With(w.whyNotReached(ctx, addr).Error()))
		case errors.Is(err, refusal.NotYet): // it says what to do, so no other node's error may hide it
			advice = fmt.Errorf("%s: %w", addr, err)
		case errors.Is(err, refusal.NoLeader): // a member, so --join is right
			advice = cmp.Or(advice, fmt.Errorf("%s: %w", addr, errNoQuorum))
		default:
			why = fmt.Errorf("%s: %w", addr, err)
		}
	}
	return nil, cmp.Or(advice, why)
}

// whyNotReached tells a wrong address, where nothing listens, from a server that is no node.
func (w *WaitingNode) whyNotReached(ctx context.Context, addr string) error {
	peers, ok := w.local.Peers.(*cluster.Peers)
	if !ok {
		return refusal.NotReached
	}
	ctx, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	if err := peers.Reach(ctx, addr); err != nil {
		return err
	}
	return errors.New("the server there is not a hexrd node in this trust domain, or is still starting")
}

func (w *WaitingNode) ask(ctx context.Context, addr, token string) (*clusterpb.JoinResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, admitTimeout)
	defer cancel()
	req := &clusterpb.JoinRequest{Address: w.local.Address, Token: []byte(token), MaxLevel: fsm.MaxLevel()}
	var resp *clusterpb.JoinResponse
	err := followLeader("", addr, func(_, addr string) (err error) {
		resp, err = w.local.Peers.Join(ctx, addr, req)
		return err
	})
	return resp, err
}

// accept saves what the cluster that admitted this node has sent. The keyring comes last: a
// node that has one belongs to its cluster, also after a crash.
func (w *WaitingNode) accept(resp *clusterpb.JoinResponse) error {
	ring, err := seal.ImportKeyring(resp.GetKeyring())
	if err != nil {
		return fmt.Errorf("import keyring: %w", err)
	}
	return w.unlessRestored(func() error {
		if err := saveJoinPeers(w.local.DataDir, resp); err != nil {
			return err
		}
		return w.keys.Save(ring)
	})
}

// joinToken is what the token's file holds. It is the zero value if there is no file.
type joinToken struct {
	text       string
	unreadable string // why the file can't be read
}

// token reads the file each time: it may appear after the start, and go once the node has joined.
func (j Join) token() joinToken {
	if j.Token != nil {
		return joinToken{text: *j.Token}
	}
	data, err := bounded.ReadFile(j.TokenFile, maxToken)
	if err == nil {
		data, err = textfile.Decode(data)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return joinToken{unreadable: err.Error()}
	}
	return joinToken{text: strings.TrimSpace(string(data))}
}
