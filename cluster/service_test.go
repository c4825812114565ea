package cluster

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/tap"

	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// backend answers as a replica would.
type backend struct{ adm *members }

func (b backend) Propose(_ context.Context, from string, p []byte) ([]byte, error) {
	switch string(p) {
	case "elsewhere":
		return nil, refusal.NotLeader("n7", "x:1")
	case "break":
		return nil, errors.New("it broke")
	}
	return append([]byte(from+" "), p...), nil
}
func (backend) Join(context.Context, Peer, *clusterpb.JoinRequest) (*clusterpb.JoinResponse, error) {
	return &clusterpb.JoinResponse{}, nil
}
func (backend) Enter(context.Context, Peer, *clusterpb.EnterRequest) error { return nil }
func (b backend) Status(string) (*clusterpb.StatusResponse, error) {
	return &clusterpb.StatusResponse{Id: "n1", NodeTime: time.Now().UnixNano()}, nil
}
func (backend) Root(uint64) ([]byte, error)                                    { return []byte("root"), nil }
func (backend) Change(context.Context, string, *clusterpb.ChangeRequest) error { return nil }
func (backend) CheckRemoval(context.Context, string) (uint64, error)           { return 0, nil }
func (backend) Key(context.Context, Peer, *clusterpb.KeyRequest) ([]byte, error) {
	return []byte("key"), nil
}
func (backend) KeyUse() ([]*clusterpb.StorageKeyUse, error)                  { return nil, nil }
func (backend) Sign(context.Context, *clusterpb.SignRequest) ([]byte, error) { return nil, nil }
func (backend) CheckEpoch(theirs Epoch) error                                { return introduced(testID).Epoch().Check(theirs) }
func (backend) Fenced(Peer) bool                                             { return false }
func (b backend) IsMember(p Peer) bool                                       { return b.adm.IsMember(p) }

func serve(t *testing.T, adm *members) string {
	t.Helper()
	l := listen(t, newTLS("node/n1", longLived), adm, Limits{})
	serveOn(t, l, backend{adm})
	return l.Addr().String()
}

// serveOn answers other nodes on a listener with a backend until the test ends.
func serveOn(t *testing.T, l *Listener, b Backend) {
	t.Helper()
	s := grpc.NewServer(grpc.Creds(Credentials()), grpc.InTapHandle(func(ctx context.Context, _ *tap.Info) (context.Context, error) {
		conn, _ := ConnFromContext(ctx)
		conn.CallSeen()
		return ctx, nil
	}))
	RegisterPeer(s, b)
	ended := make(chan error, 2)
	go func() { ended <- s.Serve(l.Nodes()) }()
	go func() { ended <- s.Serve(l.GRPC()) }()
	t.Cleanup(func() {
		s.Stop()
		if err := errors.Join(<-ended, <-ended); err != nil {
			t.Log(err)
		}
	})
}

func peersAs(t *testing.T, name string, cluster [16]byte) *Peers {
	t.Helper()
	p := NewPeers(PeersConfig{TLS: newTLS(name, longLived), Introduction: introduced(cluster)})
	t.Cleanup(func() { _ = p.Close() })
	return p
}

// TestMain sets a proxy where nothing listens. Go reads that variable only once in a process.
func TestMain(m *testing.M) {
	if errors.Join(os.Setenv("HTTPS_PROXY", "http://127.0.0.1:1"), os.Unsetenv("NO_PROXY"), os.Unsetenv("no_proxy")) != nil {
		os.Exit(1)
	}
	m.Run()
}

// TestPeersUseNoProxy: nodes reach each other directly, also those that reach their KMS through a proxy.
func TestPeersUseNoProxy(t *testing.T) {
	// Not parallel: a dial must take less than dialTimeout.
	addr := strings.Replace(serve(t, newMembers("n2")), "127.0.0.1", "0.0.0.0", 1) // this machine, but Go exempts only loopback from a proxy
	if _, err := peersAs(t, "node/n2", testID).Status(t.Context(), "n1", addr); err != nil {
		t.Error(err)
	}
}

// TestNodeThatIsDown: each call to it fails at once, not only the first. Commands ask all members, and wait for the last.
func TestNodeThatIsDown(t *testing.T) {
	// Not parallel: a dial must take less than dialTimeout.
	member := peersAs(t, "node/n2", testID)
	for range 3 {
		_, err := member.Status(t.Context(), "n1", "127.0.0.1:1")
		if r := (*refusal.Error)(nil); !errors.As(err, &r) || *r != *refusal.NotReached { // after a wait it has another message
			t.Fatal(err)
		}
	}
}

func TestPeerService(t *testing.T) {
	// Not parallel: a dial must take less than dialTimeout.
	addr := serve(t, newMembers("n2"))
	ctx := t.Context()
	member := peersAs(t, "node/n2", testID)
	if reply, err := member.Propose(ctx, "n1", addr, []byte("p")); err != nil || string(reply) != "n2 p" {
		t.Fatalf("%q, %v", reply, err)
	}
	_, err := member.Propose(ctx, "n1", addr, []byte("elsewhere"))
	var r *refusal.Error
	if !errors.As(err, &r) || *r != *refusal.NotLeader("n7", "x:1") {
		t.Errorf("the refusal did not arrive as it was made: %v", err)
	}
	if _, err := member.Propose(ctx, "n1", addr, []byte("break")); !errors.Is(err, refusal.UnknownOutcome) {
		t.Errorf("what broke: %v", err)
	}
	if _, err := member.Propose(ctx, "n1", "127.0.0.1:1", nil); !errors.Is(err, refusal.NotReached) {
		t.Errorf("nobody there is certain: %v", err)
	}
	if _, err := member.Propose(ctx, "n3", addr, nil); !errors.Is(err, refusal.NotReached) {
		t.Errorf("another node than dialled: %v", err)
	}
	if _, err := peersAs(t, "node/n2", [16]byte{9}).Status(ctx, "n1", addr); !errors.Is(err, refusal.WrongCluster) {
		t.Errorf("another cluster: %v", err)
	}
	stranger := peersAs(t, "node/n9", testID)
	if _, err := stranger.Propose(ctx, "n1", addr, nil); !errors.Is(err, refusal.NotMember) {
		t.Errorf("no member: %v", err)
	}
	if key, err := member.Key(ctx, "n1", addr, "value", 7); err != nil || string(key) != "key" {
		t.Errorf("a member gets %q: %v", key, err)
	}
	if key, err := stranger.Key(ctx, "n1", addr, "value", 7); !errors.Is(err, refusal.NotMember) || len(key) > 0 {
		t.Errorf("a key for no member: %v", err)
	}
	if key, err := peersAs(t, "node/n2", [16]byte{9}).Key(ctx, "n1", addr, "value", 7); !errors.Is(err, refusal.WrongCluster) || len(key) > 0 {
		t.Errorf("a key for another cluster: %v", err)
	}
	if _, err := stranger.Join(ctx, addr, &clusterpb.JoinRequest{}); err != nil {
		t.Errorf("a node may ask to join: %v", err)
	}
}

// TestProposalOfABrokenConnection is of unknown outcome at once, and the next one goes
// over a new connection.
func TestProposalOfABrokenConnection(t *testing.T) {
	// Not parallel: a dial must take less than dialTimeout.
	l := listen(t, newTLS("node/n1", longLived), newMembers("n2"), Limits{})
	b := slow{backend{newMembers("n2")}, make(chan struct{}, 2), make(chan struct{})}
	serveOn(t, l, b)
	p := peersAs(t, "node/n2", testID)
	failed := make(chan error, 1)
	go func() {
		_, err := p.Propose(t.Context(), "n1", l.Addr().String(), nil)
		failed <- err
	}()
	select {
	case <-b.came:
	case err := <-failed:
		t.Fatal(err)
	}
	_ = l.conns.all()[0].NetConn().Close()
	if err := <-failed; !errors.Is(err, refusal.UnknownOutcome) {
		t.Errorf("its connection broke: %v", err)
	}
	close(b.answer)
	if _, err := p.Propose(t.Context(), "n1", l.Addr().String(), nil); err != nil {
		t.Errorf("the next one: %v", err)
	}
}

// TestPeerServiceIsForNodes calls every method as an agent.
func TestPeerServiceIsForNodes(t *testing.T) {
	// Not parallel: a dial must take less than dialTimeout.
	addr := serve(t, newMembers("n2"))
	agent := peersAs(t, "agent/a", testID)
	conn, err := agent.take(target{"n1", addr})
	if err != nil {
		t.Fatal(err)
	}
	methods := clusterpb.Peer_ServiceDesc.Methods
	if len(methods) != 10 {
		t.Errorf("%d methods: is the new one for nodes alone?", len(methods))
	}
	for _, m := range methods {
		err := conn.Invoke(t.Context(), "/hexr.cluster.v1.Peer/"+m.MethodName, &clusterpb.StatusRequest{}, &clusterpb.StatusResponse{})
		if status.Code(err) != codes.PermissionDenied {
			t.Errorf("%s as an agent: %v", m.MethodName, err)
		}
	}
}
