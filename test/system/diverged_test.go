package system

import (
	"errors"
	"log/slog"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/node/raftlog"
	"github.com/hexrdev/hexrd/server/keyring"
	"github.com/hexrdev/hexrd/store"
)

// diverge makes a stopped node's store apply its last access twice. It also gives that node the longest log, so that it will lead.
func (r rotting) diverge(id string) {
	r.t.Helper()
	own, err := keyring.OpenOwnKeys(r.t.Context(), keyring.NodeKeyFile{Dir: r.data(id), Logger: slog.New(slog.DiscardHandler)}, []string{"file:" + r.wrapper(id)}, id)
	r.must(err)
	keys, err := keyring.File{Dir: r.data(id), Key: own.Node}.Open()
	r.must(err)
	log, err := raftlog.Open(filepath.Join(r.data(id), "raft"), raftlog.Config{Keys: keys.Ring()})
	r.must(err)
	last, term, err := log.End()
	r.must(err)
	var entry raft.Log
	for i := last; entry.Type != raft.LogCommand || len(fsm.ReadEntry(entry.Data).GetAccesses()) == 0; i-- {
		r.must(log.GetLog(i, &entry))
	}
	s, err := store.Open(store.Config{Dir: filepath.Join(r.data(id), "store"), Keys: keys.Ring()})
	r.must(err)
	_, err = s.Apply(last+1, term, entry.Data, false)
	r.must(errors.Join(err, log.StoreLog(&raft.Log{Index: last + 1, Term: term, Type: raft.LogNoop}), s.Close(), log.Close()))
}

// TestDivergedLeader follows "Several nodes have diverged" in docs/disaster-recovery.md.
func TestDivergedLeader(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	r := startRotting(t, 3, scrubOften)
	r.lead("n1")
	file, _ := r.backUp("n2")
	r.put("after the backup")
	r.stop("n2", "n3")
	signalNodes(t, r.c, "TERM", "n1")
	r.diverge("n1")
	r.launch("n1")
	for _, id := range []string{"n2", "n3"} {
		said := r.said(id)
		r.launch(id)
		testcluster.Until(t, id+" to exit", func() bool {
			r.cli.finish(r.cli.hexrd("acme/bot", "get", "k", "--timeout", "1s"))
			return !r.running(id)
		})
		r.logs(said, "if several nodes report this, keep their disks and suspect the leader")
	}
	r.stop("n1")

	// Without a backup, only the leader's state can be started.
	r.cli.says("/hexr/node/n2", exitFailed, "has diverged", append([]string{"recover", "--yes"}, r.nodeFlags("n2")...)...)
	r.cli.run("/hexr/node/n1", 0, append([]string{"recover", "--yes"}, r.nodeFlags("n1")...)...)
	startNodes(t, r.c, "n1")
	r.shows("leader +n1")
	testcluster.Open(t, r.op)
	r.reads("after the backup")
	r.stop("n1")

	r.restore("n1", file)
	r.replaceInTurn("n2", "n3")
	r.reads("first")
}
