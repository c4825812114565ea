package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/frames"
)

// scripted is a node whose sessions the test answers. To calls over gRPC it answers "gRPC".
type scripted struct {
	hexrv1.UnimplementedVaultServer
	session  func(*frames.Conn) // which ends when it returns
	sessions atomic.Int32       // that were dialled
}

func (s *scripted) Put(context.Context, *hexrv1.PutRequest) (*hexrv1.PutResponse, error) {
	return &hexrv1.PutResponse{Scope: "gRPC"}, nil
}

func (s *scripted) client(t *testing.T) *Client {
	t.Helper()
	n := serveNode(t, s, s.session)
	dial := n.dial
	n.dial = func(ctx context.Context) (net.Conn, error) {
		s.sessions.Add(1)
		return dial(ctx)
	}
	return &Client{ctx: t.Context(), cfg: Config{Retries: 3}.withDefaults(), members: newMembers([]*node{n})}
}

// serveNode starts a node in memory, so that a test can use a fake clock.
func serveNode(t *testing.T, vault hexrv1.VaultServer, session func(*frames.Conn)) *node {
	t.Helper()
	overGRPC, sessions := bufconn.Listen(1<<20), bufconn.Listen(1<<20)
	server := grpc.NewServer()
	hexrv1.RegisterVaultServer(server, vault)
	done := make(chan error, 1)
	go func() { done <- server.Serve(overGRPC) }()
	var serving sync.WaitGroup
	serving.Go(func() { serveSessions(&serving, sessions, session) })
	n, err := newNode(context.WithoutCancel(t.Context()), overGRPC.Addr().String(), overGRPC.DialContext, sessions.DialContext)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		err := errors.Join(n.Close(), sessions.Close())
		server.Stop()
		serving.Wait()
		if err := errors.Join(err, <-done); err != nil {
			t.Error(err)
		}
	})
	return n
}

func serveSessions(serving *sync.WaitGroup, l net.Listener, session func(*frames.Conn)) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		serving.Go(func() {
			session(frames.New(conn, 1<<20, writeTimeout))
			_ = conn.Close()
		})
	}
}

// readCall returns nil once the session has ended.
func readCall(calls *frames.Conn) *hexrv1.Call {
	call := &hexrv1.Call{}
	if calls.Read(call) != nil {
		return nil
	}
	if call.GetUserAgent() != "" {
		return readCall(calls)
	}
	return call
}

func answer(t *testing.T, calls *frames.Conn, a *hexrv1.Answer) {
	t.Helper()
	if err := calls.Write(a); err != nil {
		t.Error(err)
	}
}

func answerTo(t *testing.T, call *hexrv1.Call) *hexrv1.Answer {
	t.Helper()
	var req hexrv1.GetRequest
	err1 := proto.Unmarshal(call.GetRequest(), &req)
	data, err2 := proto.Marshal(&hexrv1.GetResponse{Path: req.GetPath(), Value: []byte("in a session")})
	if err := errors.Join(err1, err2); err != nil {
		t.Error(err)
	}
	return &hexrv1.Answer{Id: call.GetId(), Result: &hexrv1.Answer_Response{Response: data}}
}

func failure(id uint64, code, reason string) *hexrv1.Answer {
	failed := &hexrv1.Error{Code: code, Reason: reason, Message: "no", RequestId: "ab"}
	return &hexrv1.Answer{Id: id, Result: &hexrv1.Answer_Error{Error: failed}}
}

// Calls share a session; each gets its own answer, in whatever order they come, and
// a failure as what it is.
func TestSessionAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const together = 5
		s := &scripted{session: func(calls *frames.Conn) {
			var came []*hexrv1.Call
			for range together {
				came = append(came, readCall(calls))
			}
			answer(t, calls, &hexrv1.Answer{Id: 1 << 60}) // to a call that nobody made
			for i := len(came) - 1; i >= 0; i-- {
				answer(t, calls, answerTo(t, came[i]))
			}
			answer(t, calls, failure(readCall(calls).GetId(), "PERMISSION_DENIED", "DENIED"))
			readCall(calls)
		}}
		c := s.client(t)
		var running sync.WaitGroup
		for i := range together {
			running.Go(func() {
				path := fmt.Sprint("k", i)
				got, err := c.Get(t.Context(), path)
				if err != nil || got.Path != path || got.Text() != "in a session" {
					t.Errorf("%s is answered %s, %v", path, got.Path, err)
				}
			})
		}
		running.Wait()
		var e *Error
		if _, err := c.Get(t.Context(), "k"); !errors.As(err, &e) || !errors.Is(err, ErrDenied) || e.Reason != "DENIED" || e.RequestID != "ab" {
			t.Errorf("a failure arrives as %v", err)
		}
		if n := s.sessions.Load(); n != 1 {
			t.Errorf("%d sessions", n)
		}
	})
}

// The calls of a session that breaks are tried again in the next one, unless the node said that
// this would not help.
func TestSessionBreaks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &scripted{}
		s.session = func(calls *frames.Conn) {
			call := readCall(calls)
			switch s.sessions.Load() {
			case 1:
				answer(t, calls, failure(0, "UNAVAILABLE", "STOPPING"))
			case 2: // as a node that ends without a word
			case 3:
				answer(t, calls, answerTo(t, call))
				answer(t, calls, failure(readCall(calls).GetId(), "UNAVAILABLE", "NO_LEADER"))
				readCall(calls)
				answer(t, calls, failure(0, "UNAUTHENTICATED", "NO_IDENTITY"))
			}
		}
		c := s.client(t)
		got, err := c.Get(t.Context(), "k")
		if err != nil || got.Text() != "in a session" || s.sessions.Load() != 3 {
			t.Errorf("%s, %v, %d sessions", got.Text(), err, s.sessions.Load())
		}
		var e *Error
		if _, err := c.Get(t.Context(), "k"); !errors.As(err, &e) || e.Reason != "NO_IDENTITY" || s.sessions.Load() != 3 {
			t.Errorf("the last word is %v, %d sessions", err, s.sessions.Load())
		}
	})
}

// Large requests go over gRPC, and so do all while a node leaves many unanswered: nobody waits for
// it to read.
func TestSessionIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		came := make(chan *hexrv1.Call, 100)
		s := &scripted{session: func(calls *frames.Conn) {
			for call := readCall(calls); call != nil; call = readCall(calls) {
				came <- call
			}
		}}
		c := s.client(t)
		if r, err := c.Put(t.Context(), "k", make([]byte, maxSessionRequest), PutOptions{}); err != nil || r.GetScope() != "gRPC" {
			t.Fatalf("a large put: %v %v", r.GetScope(), err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		const size = 10 << 10
		for range maxPendingBytes / size {
			running.Go(func() {
				if _, err := c.Put(ctx, "k", make([]byte, size), PutOptions{}); !errors.Is(err, context.Canceled) {
					t.Errorf("a put that nobody answers ends with %v", err)
				}
			})
			<-came
		}
		if r, err := c.Put(t.Context(), "k", make([]byte, size), PutOptions{}); err != nil || r.GetScope() != "gRPC" {
			t.Fatalf("one put more: %v %v", r.GetScope(), err)
		}
		cancel()
		running.Wait()
		told := map[uint64]bool{}
		for len(told) < maxPendingBytes/size {
			for _, id := range (<-came).GetCancelled() {
				told[id] = true
			}
		}
	})
}

// A node that does not know what became of a call is asked once more before another is.
func TestUnknownOutcomeStays(t *testing.T) {
	for unknown, want := range []int32{0, 0, 1} {
		var first, second atomic.Int32
		c := (&scripted{session: func(calls *frames.Conn) {
			for call := readCall(calls); call != nil; call = readCall(calls) {
				if int(first.Add(1)) <= unknown {
					answer(t, calls, failure(call.GetId(), "UNAVAILABLE", "OUTCOME_UNKNOWN"))
				} else {
					answer(t, calls, answerTo(t, call))
				}
			}
		}}).client(t)
		other := serveNode(t, &scripted{}, func(calls *frames.Conn) {
			for call := readCall(calls); call != nil; call = readCall(calls) {
				second.Add(1)
				answer(t, calls, answerTo(t, call))
			}
		})
		c.members = newMembers([]*node{c.members.node(), other})
		if _, err := c.Get(t.Context(), "k"); err != nil || second.Load() != want {
			t.Errorf("%d unknown outcomes: %v, the other node was asked %d times", unknown, err, second.Load())
		}
	}
}

// TestClosedClusterKeepsItsNode: the other node would fail the call.
func TestClosedClusterKeepsItsNode(t *testing.T) {
	var tries atomic.Int32
	c := (&scripted{session: func(calls *frames.Conn) {
		for call := readCall(calls); call != nil; call = readCall(calls) {
			if tries.Add(1) <= 3 {
				answer(t, calls, failure(call.GetId(), "UNAVAILABLE", "CLOSED"))
			} else {
				answer(t, calls, answerTo(t, call))
			}
		}
	}}).client(t)
	other := serveNode(t, &scripted{}, func(calls *frames.Conn) {
		for call := readCall(calls); call != nil; call = readCall(calls) {
			answer(t, calls, failure(call.GetId(), "INTERNAL", "OTHER_NODE"))
		}
	})
	c.members = newMembers([]*node{c.members.node(), other})
	if _, err := c.Get(t.Context(), "k"); err != nil {
		t.Error(err)
	}
}
