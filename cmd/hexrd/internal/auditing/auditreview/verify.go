package auditreview

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"slices"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auditing/archive"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// Verification recomputes the audit tree from all rows, and compares it with what others say of it.
type Verification struct {
	AllowMissing bool                     // a node that gives no root is no failure
	Progress     func(done, total uint64) // is told how many rows are verified; may be nil
	Since        int64                    // VerifyArchive starts at this time, in Unix nanoseconds; 0: at the first row

	Before  *audit.Checkpoint // what Load read, or nil
	Now     audit.Checkpoint  // how many rows there are, and their root
	First   uint64            // the first row that is verified: the oldest that the nodes have, or that Since selects
	Agree   []string          // nodes that hold the same root
	Absent  []string          // nodes that gave none
	Signers []string          // of Before
	Members int               // when Before was made

	note     []byte // of Before, signed
	verifier *audit.Verifier
}

// Load reads a signed checkpoint that somebody kept. The audit must still begin with the rows that it signed.
func (v *Verification) Load(file string) error {
	note, err := textfile.ReadTrimmed(file)
	if err != nil {
		return fmt.Errorf("read checkpoint: %w", err)
	}
	c, err := audit.ReadCheckpoint(note)
	if err != nil {
		return fmt.Errorf("checkpoint %s: %w", file, err)
	}
	v.note, v.Before = note, &c
	return nil
}

// VerifyCluster asks a node for all rows, and every node for its root.
func (v *Verification) VerifyCluster(ctx context.Context, c *client.Client) error {
	req := &hexrv1.VerifyRequest{}
	if v.Before != nil {
		req.Sizes = []uint64{v.Before.Size}
	}
	if err := calls.AuditRows(ctx, c, req, v.header, v.add); err != nil {
		return err
	}
	root, err := v.verifier.Finish()
	if err != nil {
		return err
	}
	v.Now.Root = root
	if v.First+v.verifier.Rows != v.Now.Size {
		return fmt.Errorf("received %d rows, expected %d", v.verifier.Rows, v.Now.Size-v.First)
	}
	if len(v.Absent) > 0 && !v.AllowMissing {
		return fmt.Errorf("no root from %q: check whether the node is down, or skip it with --allow-missing", v.Absent)
	}
	return nil
}

// afterRecovery is the advice for a genuine checkpoint that doesn't verify.
const afterRecovery = "If a restore or recovery has dropped the checkpoint's last rows, " +
	"verify it against the earlier archive with --archive PLACE"

func (v *Verification) add(row []byte) error {
	if v.Progress != nil && v.verifier.Rows%audit.TileWidth == 0 {
		v.Progress(v.verifier.Rows, v.Now.Size-v.First)
	}
	return v.verifier.Add(row)
}

// WitnessedUntil returns the time up to which witnesses vouch for an archive; witnessed is the part that they signed. It is the
// earlier of two times, since either one can be made to look recent: a forger writes the time of a row, and anybody can have a
// witness sign its last checkpoint again.
func WitnessedUntil(ctx context.Context, witnessed *archive.Archive, by audit.Witnesses) (time.Time, error) {
	last, err := witnessed.LastRow(ctx)
	return slices.MinFunc([]time.Time{time.Unix(0, last.Time), by.SignedAt(witnessed.Note)}, time.Time.Compare), err
}

// header records the roots that the rows must lead to.
func (v *Verification) header(h *hexrv1.VerifyHeader) error {
	tree, err := audit.RestoreTree(h.GetFirst(), h.GetRange())
	if err != nil {
		return err
	}
	v.verifier, v.First = audit.NewVerifier(tree), h.GetFirst()
	if len(h.GetClusterId()) != 16 {
		return errors.New("the node reported no cluster ID")
	}
	v.Now = audit.Checkpoint{Cluster: [16]byte(h.GetClusterId()), Size: h.GetSize()}
	for _, r := range h.GetRoots() {
		if len(r.GetRoot()) != 32 {
			if !slices.Contains(v.Absent, r.GetNode()) {
				v.Absent = append(v.Absent, r.GetNode())
			}
			continue
		}
		v.verifier.Expect(r.GetNode(), r.GetSize(), [32]byte(r.GetRoot()))
		if !slices.Contains(v.Agree, r.GetNode()) {
			v.Agree = append(v.Agree, r.GetNode())
		}
	}
	if v.Before == nil {
		return nil
	}
	if v.Before.Cluster != v.Now.Cluster {
		return errors.New("the checkpoint belongs to another cluster")
	}
	if v.Before.Size > v.Now.Size {
		return fmt.Errorf("the checkpoint has %d rows, but the cluster has %d: rows are lost. %s", v.Before.Size, v.Now.Size, afterRecovery)
	}
	if err := v.signed(h.GetMembers()); err != nil {
		return err
	}
	if v.Before.Size < v.First {
		return fmt.Errorf("the checkpoint has %d rows, but the nodes removed those before %d: verify it with --archive PLACE", v.Before.Size, v.First)
	}
	v.verifier.Expect("the checkpoint", v.Before.Size, v.Before.Root)
	return nil
}

// signed checks that a majority of the members at the checkpoint's size signed it.
func (v *Verification) signed(members []*hexrv1.MemberKey) error {
	keys := map[string]ed25519.PublicKey{}
	for _, m := range members {
		was := m.GetJoinedRow() < v.Before.Size && (m.RemovedRow == nil || m.GetRemovedRow() >= v.Before.Size)
		if was && len(m.GetAuditKey()) == ed25519.PublicKeySize {
			keys[m.GetNode()] = m.GetAuditKey()
		}
	}
	v.Members = len(keys)
	var err error
	if _, v.Signers, err = audit.VerifyMembers(v.note, keys); err != nil {
		return fmt.Errorf("%w; the checkpoint has %d rows and may have been altered. %s", err, v.Before.Size, afterRecovery)
	}
	return nil
}
