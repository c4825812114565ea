package client

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/frames"
	"github.com/hexrdev/hexrd/internal/sleep"
)

// TestEndsOfTries: what a mutation says of its outcome holds for all its tries.
func TestEndsOfTries(t *testing.T) {
	const breaks = "the connection breaks"
	for name, c := range map[string]struct {
		tries [][2]string // code and reason
		kind  error
		want  string // reason
	}{
		"refused":                {[][2]string{{"RESOURCE_EXHAUSTED", "DISK_LOW"}}, ErrThrottled, "DISK_LOW"},
		"certain, then refused":  {[][2]string{{"UNAVAILABLE", "NO_LEADER"}, {"RESOURCE_EXHAUSTED", "DISK_LOW"}}, ErrThrottled, "DISK_LOW"},
		"broken, then refused":   {[][2]string{{breaks}, {"RESOURCE_EXHAUSTED", "RATE_LIMITED"}}, ErrUnavailable, "OUTCOME_UNKNOWN"},
		"unknown, then refused":  {[][2]string{{"UNAVAILABLE", "OUTCOME_UNKNOWN"}, {"RESOURCE_EXHAUSTED", "DISK_LOW"}}, ErrUnavailable, "OUTCOME_UNKNOWN"},
		"half, then refused":     {[][2]string{{"UNAVAILABLE", "CONFIGURATION_NOT_CHANGED"}, {"UNAUTHENTICATED", "NO_IDENTITY"}}, ErrUnavailable, "OUTCOME_UNKNOWN"},
		"late, then blocked":     {[][2]string{{"DEADLINE_EXCEEDED", "DEADLINE"}, {"PERMISSION_DENIED", "BLOCKED"}}, ErrUnavailable, "OUTCOME_UNKNOWN"},
		"broken, then no leader": {[][2]string{{breaks}, {"UNAVAILABLE", "NO_LEADER"}, {"UNAVAILABLE", "NO_LEADER"}, {"UNAVAILABLE", "NO_LEADER"}}, ErrUnavailable, "OUTCOME_UNKNOWN"},
		"late, then late":        {[][2]string{{"DEADLINE_EXCEEDED", "DEADLINE"}, {"DEADLINE_EXCEEDED", "DEADLINE"}, {"DEADLINE_EXCEEDED", "DEADLINE"}, {"DEADLINE_EXCEEDED", "DEADLINE"}}, context.DeadlineExceeded, "DEADLINE"},
		"broken, then a failure": {[][2]string{{breaks}, {"INTERNAL", "CORRUPT"}}, ErrUnavailable, reasonUnknown},
		"broken, then decided":   {[][2]string{{breaks}, {"ABORTED", "VERSION_CONFLICT"}}, ErrConflict, "VERSION_CONFLICT"},
		"broken, then denied":    {[][2]string{{breaks}, {"PERMISSION_DENIED", "DENIED"}}, ErrDenied, "DENIED"},
		"broken, then no right":  {[][2]string{{breaks}, {"PERMISSION_DENIED", "WRONG_CLASS"}}, ErrDenied, "WRONG_CLASS"},
		"broken, then a quota":   {[][2]string{{breaks}, {"RESOURCE_EXHAUSTED", "QUOTA"}}, ErrThrottled, "QUOTA"},
	} {
		t.Run(name, func(t *testing.T) {
			tries := make(chan [2]string, len(c.tries))
			for _, try := range c.tries {
				tries <- try
			}
			client := (&scripted{session: func(calls *frames.Conn) {
				for call := readCall(calls); call != nil; call = readCall(calls) {
					try := <-tries
					if try[0] == breaks {
						return
					}
					answer(t, calls, failure(call.GetId(), try[0], try[1]))
				}
			}}).client(t)
			_, err := client.Put(t.Context(), "k", []byte("v"), PutOptions{})
			var e *Error
			if (c.kind != nil && !errors.Is(err, c.kind)) || !errors.As(err, &e) || e.Reason != c.want || len(tries) != 0 {
				t.Errorf("it ended with %v, %d tries before the last", err, len(tries))
			}
		})
	}
}

// TestOneNodeOfThreeAnswers: two machines are silent. Whichever one is asked last, the caller hears that the quorum is lost, and is
// not sent to look at the network.
func TestOneNodeOfThreeAnswers(t *testing.T) {
	for survivor := range 3 {
		synctest.Test(t, func(t *testing.T) {
			c := &Client{cfg: Config{}.withDefaults(), members: fakeMembers("abc", "")}
			try := -1
			_, err := call(t.Context(), c, func(ctx context.Context, _ grpc.ClientConnInterface) (any, error) {
				if try++; try%3 == survivor {
					sleep.For(ctx, 2*time.Second)
					return nil, &Error{Code: codes.Unavailable, Reason: "NO_LEADER"}
				}
				sleep.For(ctx, dialTimeout)
				return nil, unreachable{"silent"}
			})
			if reasonOf(err) != "NO_LEADER" {
				t.Errorf("node %d answers, and the call ends with %v", survivor, err)
			}
		})
	}
}

// TestCutOffNodesAreNoLostQuorum: the client is at a minority that has lost the others, which takes those nodes seconds to say.
func TestCutOffNodesAreNoLostQuorum(t *testing.T) {
	for nodes, answers := range map[int][]string{3: {"OUTCOME_UNKNOWN", "NO_LEADER"}, 5: {"NO_LEADER", "NO_LEADER"}} {
		synctest.Test(t, func(t *testing.T) {
			c := &Client{cfg: Config{}.withDefaults(), members: fakeMembers("abcde"[:nodes], "")}
			try := -1
			_, err := call(t.Context(), c, func(ctx context.Context, _ grpc.ClientConnInterface) (any, error) {
				if try++; try == len(answers) {
					return nil, nil
				}
				sleep.For(ctx, 2*time.Second)
				return nil, &Error{Code: codes.Unavailable, Reason: answers[try]}
			})
			if err != nil {
				t.Errorf("of %d nodes: %v", nodes, err)
			}
		})
	}
}

// TestTimeoutDuringALoginPause: the error still says that key sync is missing.
func TestTimeoutDuringALoginPause(t *testing.T) {
	c := &Client{cfg: Config{Retries: 1}.withDefaults(), members: newMembers([]*node{{}})}
	answers := []error{&Error{Code: codes.Unavailable, Reason: reasonUnknownKey}, status.Error(codes.DeadlineExceeded, "late")}
	_, err := call(t.Context(), c, func(context.Context, grpc.ClientConnInterface) (_ any, err error) {
		err, answers = answers[0], answers[1:]
		return nil, err
	})
	if reasonOf(err) != reasonUnknownKey || len(answers) > 0 {
		t.Errorf("%v, with %d tries left", err, len(answers))
	}
}

// TestWatchAsksMostNodes: as for a call, a minority that can't be reached is no lost quorum.
func TestWatchAsksMostNodes(t *testing.T) {
	var dialled [5]atomic.Bool
	var nodes []*node
	for i := range dialled {
		refuse := func(context.Context) (net.Conn, error) { dialled[i].Store(true); return nil, errors.New("refused") }
		n, err := newNode(context.WithoutCancel(t.Context()), "gone", refuse, refuse)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = n.Close() }()
		nodes = append(nodes, n)
	}
	c := &Client{ctx: t.Context(), cfg: Config{}.withDefaults(), members: newMembers(nodes)}
	c.cfg.quorumWait = 0
	if err := c.Watch(t.Context(), WatchOptions{}, nil); !errors.Is(err, ErrUnavailable) || !dialled[2].Load() {
		t.Errorf("it gave up before the third node: %v", err)
	}
}

// refusingWatch is a node whose every watch ends before its first event.
type refusingWatch struct {
	hexrv1.UnimplementedVaultServer
}

func (refusingWatch) Watch(*hexrv1.WatchRequest, grpc.ServerStreamingServer[hexrv1.WatchEvent]) error {
	return status.Error(codes.Unavailable, "not now")
}

// TestWatchThatNeverBegins: its caller waits for the first event, so the retries have a budget, as those of a call do.
func TestWatchThatNeverBegins(t *testing.T) {
	n := serveNode(t, refusingWatch{}, func(*frames.Conn) {})
	c := &Client{ctx: t.Context(), cfg: Config{Retries: 2}.withDefaults(), members: newMembers([]*node{n})}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := c.Watch(ctx, WatchOptions{}, nil); !errors.Is(err, ErrUnavailable) {
		t.Error(err)
	}
}

// TestTimeoutIsWaitedFor: a script at boot names a timeout, and waits that long for nodes that refuse connections at once.
func TestTimeoutIsWaitedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &Client{cfg: Config{Timeout: 2 * time.Minute}.withDefaults(), members: fakeMembers("abc", "")}
		begin := time.Now()
		_, err := call(t.Context(), c, func(context.Context, grpc.ClientConnInterface) (any, error) { return nil, unreachable{"refused"} })
		if took := time.Since(begin); took < 119*time.Second || took > 2*time.Minute {
			t.Errorf("after %s: %v", took, err)
		}
	})
}

// TestTriesEndInTime: a change is not sent again for longer than the cluster remembers it,
// whatever its caller allows.
func TestTriesEndInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		c := &Client{cfg: Config{AttemptTimeout: 2 * time.Minute, Retries: 1 << 20}.withDefaults(), members: fakeMembers("abc", "")}
		begin, tries := time.Now(), 0
		_, err := mutate(ctx, c, func(ctx context.Context, _ grpc.ClientConnInterface) (any, error) {
			tries++
			<-ctx.Done()
			return nil, status.FromContextError(ctx.Err()).Err()
		})
		if took := time.Since(begin); took > hexrv1.RetryFor || tries < 2 || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%d tries in %v: %v", tries, took, err)
		}
	})
}

// TestUnreachableAppliesNothing: a node that was not reached applied nothing; of one that
// says that it is unavailable nobody knows.
func TestUnreachableAppliesNothing(t *testing.T) {
	refuse := func(context.Context) (net.Conn, error) { return nil, errors.New("refused") }
	n, err := newNode(context.WithoutCancel(t.Context()), "gone", refuse, refuse)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = n.Close() }()
	_, err1 := hexrv1.NewVaultClient(n).Put(t.Context(), &hexrv1.PutRequest{})
	_, err2 := hexrv1.NewVaultClient(n).Delete(t.Context(), &hexrv1.DeleteRequest{})
	for _, err := range []error{err1, err2, &Error{Code: codes.Unavailable, Reason: "NO_LEADER"}} {
		if err == nil || mayBeApplied(err) {
			t.Errorf("it may have been applied: %v", err)
		}
	}
	_, err3 := hexrv1.NewVaultClient(serveNode(t, hanging{}, func(*frames.Conn) {})).Delete(t.Context(), &hexrv1.DeleteRequest{})
	for _, err := range []error{err3, errors.New("anything else")} {
		if !mayBeApplied(err) {
			t.Errorf("it was certainly not applied: %v", err)
		}
	}
}

// TestLocalFailureSettlesNoDoubt: a retry can fail before it reaches a node, for example when it has to log in again.
func TestLocalFailureSettlesNoDoubt(t *testing.T) {
	c := &Client{cfg: Config{}.withDefaults(), members: fakeMembers("abc", "")}
	next := status.Error(codes.Unavailable, "the connection broke")
	_, err := mutate(t.Context(), c, func(context.Context, grpc.ClientConnInterface) (_ any, err error) {
		err, next = next, errors.New("the token file is gone")
		return nil, err
	})
	if reasonOf(err) != reasonUnknown {
		t.Error(err)
	}
}
