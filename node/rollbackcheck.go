package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/internal/vitals"
)

const (
	askPause = 500 * time.Millisecond
	// removedRounds is how many rounds in a row nobody must know this node before it believes that it was
	// removed. A follower that lags does not know a new node yet.
	removedRounds = 5
)

// ErrRolledBack: the disk holds less than this node once told the cluster.
var ErrRolledBack = errors.New("this node's disk is older than what the cluster knows of it: it was replaced by a copy, or lost " +
	"what it had stored; it must not vote")

// rollbackCheck finds out, before raft starts, whether this node's disk went back in time. A voter that forgot entries or votes could
// make raft lose committed entries, or elect two leaders. The check asks the other members for the highest mark of this node that they
// know (see marks.go).
type rollbackCheck struct {
	cfg    Config
	needed int      // answers that make, with this node, a majority; 0: there is nobody to ask
	also   []string // addresses where any node may answer

	unknownRounds int // rounds in a row in which nobody knew this node

	mu           sync.Mutex
	peers        map[string]string // node ID to address; grows as members tell of others
	voters       map[string]bool   // according to the member that has applied the most
	applied      uint64            // that member's applied index
	answered     map[string]bool
	notMember    int   // answers of this round that this node is no member
	wrongCluster int   // answers of this round from another cluster
	leftBehind   int   // answers of this round from a newer epoch
	fenced       error // a member knows of a later copy of this disk
	index, term  uint64
}

// newRollbackCheck takes the configuration that is on this node's disk.
func newRollbackCheck(cfg Config, onDisk []*fsmpb.Server) *rollbackCheck {
	c := &rollbackCheck{cfg: cfg, peers: map[string]string{}, voters: map[string]bool{}, also: cfg.AskAlso, answered: map[string]bool{}}
	isMember := false
	for _, s := range onDisk {
		isMember = isMember || s.GetId() == cfg.ID
		if s.GetVoter() {
			c.voters[s.GetId()] = true
		}
		if s.GetId() != cfg.ID {
			c.peers[s.GetId()] = s.GetAddress()
		}
	}
	c.needed = min(len(c.voters)/2, len(c.peers))
	if len(c.voters) == 1 && !c.voters[cfg.ID] {
		c.needed = 1 // the disk may be from before this node's promotion
	}
	if isMember || len(cfg.JoinPeers) == 0 {
		return c
	}
	// The node was killed while it joined, or its disk was taken back to that time. The members of an old
	// configuration may all be gone.
	c.also = append(slices.Clone(c.also), cfg.JoinPeers...)
	if len(c.peers) == 0 {
		c.needed = len(cfg.JoinPeers)/2 + 1
	}
	return c
}

// run returns ErrRolledBack where the others know of more than the disk holds: its last index, and raft's
// term.
func (c *rollbackCheck) run(ctx context.Context, index, term uint64) error {
	if c.needed == 0 {
		return nil
	}
	if err := c.askMembers(ctx); err != nil {
		return err
	}
	if index < c.index || term < c.term {
		return fmt.Errorf("%w (log up to %d in term %d, known up to %d in term %d)", ErrRolledBack, index, term, c.index, c.term)
	}
	return nil
}

// askMembers asks until the answers are conclusive (see isConclusive). With a member down they may never be. So once a majority has
// answered, this node included, it waits at most Timers.RollbackWait for the rest. A cluster of three must survive the restart of one
// node while another is down.
func (c *rollbackCheck) askMembers(ctx context.Context) error {
	var logNoMajority, logMajority sync.Once
	var timeout <-chan time.Time // from a majority on
	for {
		majority, err := c.askOnce(ctx)
		if err != nil || majority && c.isConclusive() {
			return err
		}
		if majority {
			logMajority.Do(func() {
				timeout = time.After(c.cfg.Timers.RollbackWait)
				c.cfg.Logger.Info("waiting briefly for more members to confirm that this node's disk was not rolled back")
			})
		} else {
			logNoMajority.Do(func() {
				c.cfg.Logger.Warn("waiting for a majority of members to confirm that this node's disk was not rolled back; " +
					"if their addresses changed, restart it with --join and a current address; if their disks are lost, see `hexrd recover --help`")
			})
		}
		select {
		case <-time.After(askPause):
		case <-timeout:
			c.cfg.Logger.Warn("continuing without a full rollback check of this node's disk because some members are down")
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// askOnce asks everyone once, and reports whether enough have answered by now. It waits for all of them
// until vitals.AskTimeout: more answers than needed show more. It returns ErrRemoved where nobody knows this node
// any more, ErrForeign where they are another cluster, and ErrLeftBehind where one of them was recovered
// without this node and the others are no majority.
func (c *rollbackCheck) askOnce(ctx context.Context) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, vitals.AskTimeout)
	defer cancel()
	c.mu.Lock()
	peers := maps.Clone(c.peers)
	c.notMember, c.wrongCluster, c.leftBehind = 0, 0, 0
	c.mu.Unlock()
	var wg sync.WaitGroup
	asked := map[string]bool{c.cfg.Address: true} // nobody's answer counts twice
	ask := func(id, addr string) {
		asked[addr] = true
		wg.Go(func() { c.record(c.cfg.Peers.Status(ctx, id, addr)) })
	}
	for id, addr := range peers {
		ask(id, addr)
	}
	for _, addr := range c.also {
		if !asked[addr] {
			ask("", addr)
		}
	}
	wg.Wait()
	if len(c.answered) < c.needed && c.leftBehind > 0 || len(c.answered) == 0 && c.notMember+c.wrongCluster >= c.needed {
		c.unknownRounds++
	} else {
		c.unknownRounds = 0
	}
	switch {
	case c.fenced != nil:
		return false, c.fenced
	case c.unknownRounds < removedRounds:
		return len(c.answered) >= c.needed, nil
	case c.leftBehind > 0:
		return false, ErrLeftBehind
	case c.notMember > 0:
		return false, ErrRemoved
	default:
		return false, ErrForeign
	}
}

// record keeps an answer.
func (c *rollbackCheck) record(s *vitals.Report, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case errors.Is(err, refusal.OtherCopy):
		c.fenced = err
		return
	case errors.Is(err, refusal.NotMember):
		c.notMember++
		return
	case errors.Is(err, refusal.WrongCluster):
		c.wrongCluster++
		return
	case errors.Is(err, refusal.NewerEpoch):
		c.leftBehind++
		return
	case err != nil || s.Id == c.cfg.ID:
		return
	}
	c.answered[s.Id] = true
	if s.Mark > c.cfg.JoinedAfter {
		c.index, c.term = max(c.index, s.Mark), max(c.term, s.MarkTerm)
	}
	for _, m := range s.Members {
		if m.GetId() != c.cfg.ID {
			c.peers[m.GetId()] = m.GetAddress()
		}
	}
	if len(s.Members) == 0 || s.Applied < c.applied {
		return
	}
	c.applied = s.Applied
	clear(c.voters)
	for _, m := range s.Members {
		if m.GetVoter() {
			c.voters[m.GetId()] = true
		}
	}
}

// isConclusive reports whether enough voters have answered that one of them must know this node's mark, if it has one. The mark is
// stored on a majority, which may include this node. So with three voters, both others must answer.
func (c *rollbackCheck) isConclusive() bool {
	answered := 0
	for id := range c.voters {
		if c.answered[id] {
			answered++
		}
	}
	return answered >= len(c.voters)-len(c.voters)/2
}
