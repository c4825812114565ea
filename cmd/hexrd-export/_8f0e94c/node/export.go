package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/hexrdev/hexrd/seal"
)

// LogEnd is the last entry that a node has.
type LogEnd struct{ Term, Index uint64 }

// Compare orders logs as a raft election does: a later term beats a longer log.
func (e LogEnd) Compare(o LogEnd) int {
	return cmp.Or(cmp.Compare(e.Term, o.Term), cmp.Compare(e.Index, o.Index))
}

// Replay opens a copy of a stopped node's directory without starting raft, and applies the whole log to its store, as the node
// would if it became the leader. Use only Store, Servers and Close of the result.
func Replay(ctx context.Context, dir string, keys *seal.Keyring) (*Node, LogEnd, error) {
	n := &Node{cfg: Config{Dir: dir, Keys: keys}.withDefaults(), done: make(chan struct{})}
	n.log = n.cfg.Logger
	n.ctx, n.cancel = context.WithCancel(ctx)
	end, err := n.replay(ctx)
	if err != nil {
		return nil, end, errors.Join(err, n.Close(ctx))
	}
	return n, end, nil
}

func (n *Node) replay(ctx context.Context) (end LogEnd, err error) {
	if err := n.openStores(ctx); err != nil {
		return end, err
	}
	if err := n.reconcile(ctx); err != nil { // restores a snapshot that is ahead of the store
		return end, err
	}
	metas, err1 := n.snapshots.List()
	first, err2 := n.logs.FirstIndex()
	last, err3 := n.logs.LastIndex()
	if err := errors.Join(err1, err2, err3); err != nil {
		return end, err
	}
	end = LogEnd{n.store.AppliedTerm(), n.store.AppliedIndex()}
	if len(metas) > 0 && metas[0].Index > end.Index {
		end = LogEnd{metas[0].Term, metas[0].Index}
	}
	committed := end
	for i := max(first, committed.Index, 1); i <= last; i++ {
		var entry raft.Log
		if err := n.logs.GetLog(i, &entry); err != nil {
			return end, fmt.Errorf("read log entry %d: %w", i, err)
		}
		if i == committed.Index && entry.Term != committed.Term {
			break // a snapshot brought a store that is ahead of it, and the log's tail is a deposed leader's
		}
		switch entry.Type {
		case raft.LogCommand:
			_, err = n.store.Apply(i, entry.Term, entry.Data, false) // skips an entry that it has
		case raft.LogConfiguration:
			err = n.store.StoreConfiguration(i, toConfiguration(raft.DecodeConfiguration(entry.Data)))
		}
		if err != nil {
			return end, err
		}
		end = LogEnd{entry.Term, i}
	}
	return end, nil
}
