package system

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

const handBot = "/agent/acme/bot/main"

// after waits for a condition, and logs the time since begin.
func after(t *testing.T, begin time.Time, what string, ok func() bool) {
	t.Helper()
	testcluster.Until(t, what, ok)
	t.Logf("%s: after %s", what, time.Since(begin).Round(time.Millisecond))
}

// TestNodesAreCutOff checks that a node stops taking part when its CA leaves the others' bundle, when its SVID expires,
// and when it is removed. In the first two cases it comes back by itself once the cause is gone.
func TestNodesAreCutOff(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	first, second := testcluster.NewAuthority(t), testcluster.NewAuthority(t)
	b := newByHand(t, []*testcluster.Authority{first, second}, func(n *handNode) {
		ca := first
		if n.id == "n3" {
			ca = second
		}
		ca.WriteSVID(n.dir, "/hexr/node/"+n.id, time.Hour)
		testcluster.WriteBundle(t, filepath.Join(n.dir, "bundle.pem"), first, second)
	})
	op := b.client("/hexr/operator/ann", b.nodes[0].addr)
	agent := b.client(handBot, b.nodes[0].addr)
	last := b.nodes[2]
	if leader, err := op.TransferLeadership(t.Context(), "n1"); err != nil || leader != "n1" {
		t.Fatal(leader, err)
	}
	state := func() string { return memberOf(t, op, "n3").GetState() }
	alone := func() bool {
		code, why := b.health(last)
		return code == http.StatusServiceUnavailable && (strings.Contains(why, "no leader") || strings.Contains(why, "SVID")) && state() == "unreachable"
	}
	back := func() bool {
		code, _ := b.health(last)
		return code == http.StatusOK && state() == "follower"
	}
	trust := func(cas ...*testcluster.Authority) time.Time {
		for _, n := range b.nodes[:2] {
			testcluster.WriteBundle(t, filepath.Join(n.dir, "bundle.pem"), cas...)
		}
		return time.Now()
	}
	after(t, trust(first), "its CA left the bundle of the others: cut off", alone)
	if _, err := agent.Put(t.Context(), "k", []byte("v"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	after(t, trust(first, second), "its CA is in the bundle: back", back)

	var end time.Time
	for life := 12 * time.Second; ; life *= 2 { // until it is back before its SVID ends
		b.stop(last.cmd, last.exited)
		end = second.WriteSVID(last.dir, "/hexr/node/n3", life)
		b.launch(last)
		testcluster.Until(t, "it to be back, or its SVID to end", func() bool { return back() || time.Now().After(end) })
		if time.Now().Before(end) {
			break
		}
	}
	after(t, end, "its SVID has ended: cut off", alone)
	second.WriteSVID(last.dir, "/hexr/node/n3", time.Hour)
	after(t, time.Now(), "its SVID was renewed: back", back)

	through := b.through(last)
	if err := op.RemoveMember(t.Context(), "n3"); err != nil {
		t.Fatal(err)
	}
	removed := time.Now()
	after(t, removed, "removed: its process has ended", func() bool {
		select {
		case <-last.exited:
			return true
		default:
			return false
		}
	})
	answered := through().Sub(removed)
	if t.Logf("removed: it answered last %s after that", answered.Round(time.Millisecond)); answered > 20*time.Second { // within seconds, on a busy machine
		t.Error("it answers for too long")
	}
}

// through keeps reading through a node. stop ends that, and returns the time of the last successful read.
func (b *byHand) through(n *handNode) (stop func() time.Time) {
	b.t.Helper()
	if _, err := b.client(handBot, n.addr).Put(b.t.Context(), "k", []byte("v"), client.PutOptions{}); err != nil {
		b.t.Fatal(err)
	}
	conn, _ := b.conn(handBot, time.Hour, n.addr)
	ctx, cancel := context.WithCancel(b.t.Context())
	var wg sync.WaitGroup
	var last time.Time
	wg.Go(func() {
		for ctx.Err() == nil {
			call, done := context.WithTimeout(ctx, 2*time.Second)
			if _, err := hexrv1.NewVaultClient(conn).Get(call, &hexrv1.GetRequest{Path: "k"}); err == nil {
				last = time.Now()
			}
			done()
		}
	})
	return func() time.Time {
		cancel()
		wg.Wait()
		return last
	}
}

// readers read through one node all the while, without retries.
type readers struct {
	cancel  context.CancelFunc
	wg      sync.WaitGroup
	mu      sync.Mutex
	answers []error
}

func read(t *testing.T, conn *grpc.ClientConn, n int) *readers {
	r := &readers{}
	var ctx context.Context
	ctx, r.cancel = context.WithCancel(t.Context())
	for range n {
		r.wg.Go(func() {
			for ctx.Err() == nil {
				_, err := hexrv1.NewVaultClient(conn).Get(ctx, &hexrv1.GetRequest{Path: "k"})
				r.mu.Lock()
				r.answers = append(r.answers, err)
				r.mu.Unlock()
				if status.Code(err) == codes.PermissionDenied || status.Code(err) == codes.Unauthenticated {
					return
				}
			}
		})
	}
	return r
}

func (r *readers) stop() {
	r.cancel()
	r.wg.Wait()
}

func (r *readers) count(which func(error) bool) (n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, a := range r.answers {
		if which(a) {
			n++
		}
	}
	return n
}

// TestRenewalUnderLoad checks that nodes answer every read while their SVIDs are renewed, although each connection ends
// when its SVID expires.
func TestRenewalUnderLoad(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	b, ca := newWithOneCA(t, time.Minute)
	for _, n := range b.nodes {
		if _, err := b.client(handBot, n.addr).Put(t.Context(), "k", []byte("v"), client.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	for range 4 {
		before := b.term()
		failure := b.renew(ca)
		if failure == nil {
			return
		}
		t.Log(failure)
		for _, n := range b.nodes { // a stall of this process may have let the short SVIDs expire
			ca.WriteSVID(n.dir, "/hexr/node/"+n.id, time.Minute)
		}
		for _, n := range b.nodes {
			bot := b.client(handBot, n.addr)
			testcluster.Until(t, n.id+" to answer again", func() bool { _, err := bot.Get(t.Context(), "k"); return err == nil })
		}
		if b.term() == before {
			t.Fatal("a renewal lost an answer")
		}
		t.Log("the machine was too busy for a leader to stay: once more")
	}
	t.Fatal("no leader stayed for the time of a few renewals")
}

// renew gives all nodes new SVIDs three times, while agents read from each. It returns an error that a reader got, if
// any.
func (b *byHand) renew(ca *testcluster.Authority) (failure error) {
	const life = 10 * time.Second
	var rs []*readers
	for _, n := range b.nodes {
		conn, _ := b.conn(handBot, time.Hour, n.addr)
		rs = append(rs, read(b.t, conn, 2))
	}
	for range 3 {
		renewed := time.Now()
		for _, n := range b.nodes {
			ca.WriteSVID(n.dir, "/hexr/node/"+n.id, life)
		}
		testcluster.Until(b.t, "half of the SVIDs' life to pass", func() bool { return time.Since(renewed) > life/2 })
	}
	for i, r := range rs {
		r.stop()
		r.count(func(err error) bool {
			switch status.Code(err) {
			case codes.OK, codes.Canceled, codes.ResourceExhausted: // ResourceExhausted only means that the reader is too fast
				return false
			}
			failure = fmt.Errorf("%s: %w", b.nodes[i].id, err)
			return true
		})
		if r.count(func(err error) bool { return err == nil }) == 0 {
			b.t.Fatalf("%s answered nothing", b.nodes[i].id)
		}
	}
	return failure
}

// term returns the raft term that the first node knows.
func (b *byHand) term() uint64 {
	b.t.Helper()
	s, err := b.client(handBot, b.nodes[0].addr).Status(b.t.Context())
	if err != nil {
		b.t.Fatal(err)
	}
	return s.GetTerm()
}

// TestRemovedWhileDown: nobody tells a node that was down when it was removed; it
// finds out, and ends.
func TestRemovedWhileDown(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := startCluster(t)
	signalNodes(t, c, "KILL", "n3")
	op := c.Client("/hexr/operator/ann")
	if err := op.RemoveMember(t.Context(), "n3"); err != nil {
		t.Fatal(err)
	}
	begin := time.Now()
	if _, err := c.StartNode(t.Context(), "n3"); err == nil {
		t.Fatal("it is healthy")
	}
	for _, n := range c.Nodes(t.Context()) {
		if n.ID == "n3" && n.State != "exited" {
			t.Error("its process runs on")
		}
	}
	t.Logf("removed while it was down: its process has ended %s after its start", time.Since(begin).Round(time.Millisecond))
}
