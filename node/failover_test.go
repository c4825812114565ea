package node

import (
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/hexrdev/hexrd/internal/testpace"
)

// dialled answers dials with one error after the other, the last for ever.
type dialled struct {
	StreamLayer
	errs []error
}

func (d *dialled) Dial(string, string, time.Duration) (net.Conn, error) {
	err := d.errs[0]
	if len(d.errs) > 1 {
		d.errs = d.errs[1:]
	}
	if err != nil {
		return nil, err
	}
	conn, _ := net.Pipe()
	return conn, nil
}

// TestEndedProcess: an end shows as a refused dial, also where the port closes a moment
// after the streams; all else is left to raft's timers.
func TestEndedProcess(t *testing.T) {
	t.Parallel()
	refused, reset := &net.OpError{Op: "dial", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}, &net.OpError{Op: "read", Err: syscall.ECONNRESET}
	for name, c := range map[string]struct {
		errs []error
		want bool
	}{
		"refused":             {[]error{refused}, true},
		"reset, then refused": {[]error{reset, errors.New("EOF"), refused}, true},
		"accepted":            {[]error{nil}, false},
		"reset, then there":   {[]error{reset, nil}, false},
		"no answer":           {[]error{os.ErrDeadlineExceeded}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := &failover{dial: &dialled{errs: c.errs}}
			if got := f.hasEnded(t.Context(), "n1", "x"); got != c.want {
				t.Errorf("%s: %v", name, got)
			}
		})
	}
}

// TestLeaderIsMissed: followers notice the end of the leader's process by
// themselves, long before raft's timers.
func TestLeaderIsMissed(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	g.timers.CandidatePause = patience / 2 // the first candidate has time to win on a busy machine
	first := g.steady().leader().cfg.ID
	began := time.Now()
	g.stop(first)
	err := g.put(g.leader(), "k")
	if took := time.Since(began); err != nil || took > patience {
		t.Errorf("%v, after %s", err, took)
	}
}

func TestCandidateIsBehind(t *testing.T) {
	t.Parallel()
	last := &raft.Log{Term: 5, Index: 100}
	for name, c := range map[string]struct {
		ask  raft.RequestVoteRequest
		want bool
	}{
		"shorter":                    {raft.RequestVoteRequest{Term: 6, LastLogTerm: 5, LastLogIndex: 99}, true},
		"as long":                    {raft.RequestVoteRequest{Term: 6, LastLogTerm: 5, LastLogIndex: 100}, false},
		"longer":                     {raft.RequestVoteRequest{Term: 6, LastLogTerm: 5, LastLogIndex: 101}, false},
		"longer, of an older term":   {raft.RequestVoteRequest{Term: 6, LastLogTerm: 4, LastLogIndex: 101}, true},
		"shorter, of a newer term":   {raft.RequestVoteRequest{Term: 7, LastLogTerm: 6, LastLogIndex: 1}, false},
		"the leader who is lost now": {raft.RequestVoteRequest{Term: 5, LastLogTerm: 4, LastLogIndex: 90}, false},
	} {
		if got := isBehind(&c.ask, last); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

// TestLongerLogStands: where the first to stand has the shorter log, the other one
// stands as soon as it has refused its vote.
func TestLongerLogStands(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	g := newGroup(t)
	g.timers.CandidatePause = patience
	first := g.steady().leader().cfg.ID
	behind := g.others(first)[0]
	last := g.node(behind).raft.Load().LastIndex
	g.mu.Lock()
	g.loses = func(from, addr string) bool { return from == first && addr == g.addrs[behind] }
	g.mu.Unlock()
	g.must(g.put(g.node(first), "k"))
	if had, all := last(), g.node(first).raft.Load().LastIndex(); had >= all {
		t.Fatalf("the first to stand has %d entries of %d", had, all)
	}
	began, ends := time.Now(), g.node(first)
	g.must(g.lis[first].Close())
	ends.streams.Stop() // it need not wait for answers, as a process that is killed
	g.stop(first)
	err := g.get(g.leader(), "k")
	if took := time.Since(began); err != nil || took > patience {
		t.Errorf("%v, after %s", err, took)
	}
}

// patience is what nobody is to wait for.
const patience = 30 * time.Second

func (g *group) others(than string) []string {
	return slices.DeleteFunc([]string{"n1", "n2", "n3"}, func(id string) bool { return id == than })
}

// TestOneVoteForTwoNodesAtOneAddress: a member stands for election at the address that another candidate had in the same
// term. If it got the votes that the other one has, both would lead in that term.
func TestOneVoteForTwoNodesAtOneAddress(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	g := three(t, Limits{})
	g.until("n1 to know that n3 votes", func() bool { return g.node("n1").find("n3").GetVoter() })
	term := g.leader().Report().Term + 100
	for _, self := range []raft.ServerID{"n2", "n3"} {
		via := g.node(string(self)).raft.Load().Transport
		var vote raft.RequestVoteResponse
		g.must(via.RequestVote("n1", raft.ServerAddress(g.addrs["n1"]), &raft.RequestVoteRequest{
			RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(self), Addr: via.EncodePeer(self, "same:7443")},
			Term:      term, LastLogTerm: term - 1, LeadershipTransfer: true,
		}, &vote))
		if vote.Granted != (self == "n2") {
			t.Errorf("%s got the vote: %v", self, vote.Granted)
		}
	}
}

// TestLeaderHangsInASnapshot: a leader sends a snapshot, and then hangs or is cut off. Who waits for the rest takes part in
// the next election all the same.
func TestLeaderHangsInASnapshot(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	n := g.start("n1", true, false)
	hangs := g.plainTransport()
	rest, _ := io.Pipe()
	sent := make(chan error, 1)
	go func() {
		sent <- hangs.InstallSnapshot("n1", raft.ServerAddress(g.addrs["n1"]), &raft.InstallSnapshotRequest{
			RPCHeader:       raft.RPCHeader{ProtocolVersion: 3, ID: []byte("n2"), Addr: []byte(hangs.LocalAddr())},
			SnapshotVersion: 1, Term: 99, LastLogIndex: 1000, LastLogTerm: 98, Size: 1 << 30,
			Configuration: raft.EncodeConfiguration(raft.Configuration{}),
		}, &raft.InstallSnapshotResponse{}, rest)
	}()
	g.until("n1 to follow", func() bool { id, _ := n.Leader(); return id == "n2" })
	g.until("n1 to lead again", n.Leads)
	_ = rest.Close()
	if err := <-sent; err == nil {
		t.Error("n1 took a part of a snapshot for a whole one")
	}
}
