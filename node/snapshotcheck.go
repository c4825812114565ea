package node

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/uncached"
	"github.com/hexrdev/hexrd/store"
)

// errUnreadable means that no new checkpoint can help, because it would link the same damaged table. It would also flush the store, and
// a store whose compactions fail has room for a limited number of flushes.
var errUnreadable = fmt.Errorf("%w, and cannot be copied", fsm.ErrCorrupt)

// verifyOutgoing reads all of a checkpoint before it leaves as a snapshot or a backup, and records the store's damaged tables. It
// passes if all live rows are readable, since the receiver repairs the rest.
func (n *Node) verifyOutgoing(ctx context.Context, dir string) error {
	err := store.Verify(ctx, dir, n.cfg.Keys)
	bad, ok := errors.AsType[*store.TableError](err)
	if !ok {
		return err
	}
	inStore := false
	for _, table := range bad.Tables {
		if n.store.Uses(table) {
			inStore = true
			n.findings.add(table, err)
		}
	}
	switch {
	case bad.Repairable:
		return nil
	case inStore:
		n.findings.noteUnreadable()
		return fmt.Errorf("%w: %w", errUnreadable, err)
	}
	return err
}

// checkBeforeSending refuses a snapshot that a follower could not use, and takes a new one if that can help. If it cannot,
// giveWay looks for another leader.
func (n *Node) checkBeforeSending(id string) error {
	term := n.Report().Term
	err := n.verifyOutgoing(n.tasks.Context(), n.snapshots.content(id))
	switch {
	case err == nil, uncached.Inconclusive(err):
		return err
	case errors.Is(err, errUnreadable):
		n.refuseSnapshot(term, err)
	default:
		n.cfg.Logger.Error("snapshot failed verification and was not sent; taking a new one", "snapshot", id, "error", err)
		n.tasks.Go(func(ctx context.Context) { n.replaceSnapshot(ctx, term) })
	}
	return fmt.Errorf("%w: %w", ErrSnapshot, err)
}

// refuseSnapshot tells giveWay that this node's damage has kept a snapshot from a follower in that term.
func (n *Node) refuseSnapshot(term uint64, cause error) {
	n.findings.refusedSnapshotIn.Store(term)
	n.cfg.Logger.Error("a follower needs a snapshot, but this node is damaged, so it will hand over if another voter can send one; "+
		seeDamagedNode, "error", cause)
}

// replaceSnapshot first appends an entry, so that there is something new to take.
func (n *Node) replaceSnapshot(ctx context.Context, term uint64) {
	n.leader.appendEmpty()
	if err := n.runner.takeSnapshot(ctx); err != nil && n.store.ManifestIsDamaged() {
		n.findings.noteUnreadable()
		n.refuseSnapshot(term, err)
	} else if err != nil {
		n.cfg.Logger.Warn("could not replace a damaged snapshot; waiting for the next snapshot", "error", err)
	}
}

// checkReceived verifies the leader's checkpoint, and leaves its bad blocks behind.
func (s *snapshots) checkReceived(dir string) error {
	repaired, err := store.Repair(context.Background(), dir, s.keys) // raft gives a sink no context
	switch {
	case err != nil:
		s.log.Error("could not use the leader's snapshot; "+letAnotherLead, "error", err)
	case len(repaired) > 0:
		s.log.Warn("the leader's snapshot had bad blocks, so this node copied its live rows into new tables; nothing was lost, "+
			"but the leader's disk is damaged: "+seeDamagedNode, "tables", repaired)
	}
	return err
}

// scrubNewest checks the meta and the MANIFEST of the newest snapshot, if there is one.
func (s *snapshots) scrubNewest(ctx context.Context) error {
	id, err := s.holdNewest()
	if id == "" {
		return err
	}
	defer s.release(id)
	files, err := checkpointFiles(s.content(id))
	for _, f := range files {
		if strings.HasPrefix(f.name, "MANIFEST-") {
			err = errors.Join(err, uncached.Compare(ctx, filepath.Join(s.content(id), f.name)))
		}
	}
	_, metaErr := s.meta(id)
	return errors.Join(err, store.VerifyManifest(s.content(id)), uncached.Compare(ctx, filepath.Join(s.dir, id, metaFile)), metaErr)
}
