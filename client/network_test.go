package client_test

import (
	"context"
	"crypto/tls"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/test/bufconn"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/frames"
	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

const forever = 24 * time.Hour

// host is how a fake node behaves. The zero value answers at once.
type host struct {
	refusesUntil time.Duration
	dropsUntil   time.Duration // until this time, no connection is accepted or refused
	hangsFrom    time.Duration
	hangsUntil   time.Duration // in between, connections are accepted, but nothing is sent
	delay        time.Duration // of everything that it sends
	noLeader     bool
	hangsUp      bool // it closes each connection after the handshake, as a node does while it stops
}

// network is fake nodes and name servers, with real TLS and a fake clock. The name "a-b" has the records a and b. Clients choose at
// random, so records get their behaviour in the order in which they are first dialled.
type network struct {
	hosts  []host
	lookup time.Duration

	t     *testing.T
	began time.Time
	tls   *tls.Config
	dials atomic.Int32
	open  atomic.Int32 // connections that the client has not closed

	mu      sync.Mutex
	dialled map[string]host
}

// run calls test with a new client of these comma-separated names.
func (n *network) run(t *testing.T, names string, test func(*testing.T, *client.Client)) {
	today := time.Now()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(today)) // the CA is not valid when the fake clock starts
		ca := testcluster.NewAuthority(t)
		n.t, n.began, n.dialled = t, time.Now(), map[string]host{}
		n.tls = &tls.Config{
			Certificates: []tls.Certificate{testcluster.Certificate(ca.SVID("/hexr/node/n1", time.Hour))},
			NextProtos:   []string{"h2", "hexr-session"}, SessionTicketsDisabled: true,
		}
		id := ca.Files(t.TempDir(), replicated, time.Hour)
		cfg := client.Config{OnlyAddrs: true, CertFile: id.CertFile, KeyFile: id.KeyFile, BundleFile: id.BundleFile}
		for name := range strings.SplitSeq(names, ",") {
			cfg.Addrs = append(cfg.Addrs, name+":7443")
		}
		c := testcluster.Dial(t, client.WithNetwork(cfg, n.lookUp, n.dial))
		test(t, c)
		_ = c.Close()
		if synctest.Wait(); n.open.Load() != 0 {
			t.Errorf("the closed client has %d connections", n.open.Load())
		}
	})
}

func (n *network) now() time.Duration { return time.Since(n.began) }

func (n *network) lookUp(ctx context.Context, name string) (ips []net.IPAddr, _ error) {
	takes := n.lookup
	if name == "unanswered" {
		takes = forever
	}
	if !sleep.For(ctx, takes) {
		return nil, &net.DNSError{IsTimeout: true}
	}
	for record := range strings.SplitSeq(name, "-") {
		ips = append(ips, net.IPAddr{IP: net.IPv4(127, 0, 0, record[0])})
	}
	return ips, nil
}

func (n *network) hostAt(record string) host {
	n.mu.Lock()
	defer n.mu.Unlock()
	if _, ok := n.dialled[record]; !ok {
		n.dialled[record] = n.hosts[len(n.dialled)]
	}
	return n.dialled[record]
}

func (n *network) dial(ctx context.Context, _, record string) (net.Conn, error) {
	n.dials.Add(1)
	h := n.hostAt(record)
	if n.now() < h.refusesUntil {
		return nil, syscall.ECONNREFUSED
	}
	for resend := time.Second; n.now() < h.dropsUntil; resend *= 2 { // as TCP does
		if !sleep.For(ctx, resend) {
			return nil, &net.OpError{Op: "dial", Err: ctx.Err()}
		}
	}
	l := bufconn.Listen(1 << 16)
	go func() {
		conn, _ := l.Accept()
		n.serve(h, tls.Server(hostConn{conn, n, h}, n.tls))
	}()
	conn, err := l.Dial()
	n.open.Add(1)
	return countedConn{conn, sync.OnceFunc(func() { n.open.Add(-1) })}, err
}

func (n *network) serve(h host, conn *tls.Conn) {
	if conn.Handshake() != nil {
		return
	}
	if h.hangsUp {
		_ = conn.Close()
		return
	}
	if conn.ConnectionState().NegotiatedProtocol == "h2" {
		server := grpc.NewServer(grpc.StaticStreamWindowSize(1 << 16))
		hexrv1.RegisterVaultServer(server, emptyVault{})
		hexrv1.RegisterAuthServer(server, emptyVault{})
		context.AfterFunc(n.t.Context(), server.Stop)
		_ = server.Serve(&oneConn{bufconn.Listen(0), conn})
		return
	}
	calls := frames.New(conn, 1<<20, forever)
	for call := new(hexrv1.Call); calls.Read(call) == nil; call = new(hexrv1.Call) {
		a := &hexrv1.Answer{Id: call.GetId()}
		if h.noLeader && call.GetMethod() == hexrv1.Vault_Get_FullMethodName {
			a.Result = &hexrv1.Answer_Error{Error: &hexrv1.Error{Code: "UNAVAILABLE", Reason: "NO_LEADER"}}
			time.AfterFunc(2*time.Second, func() { _ = calls.Write(a) })
		} else if a.GetId() != 0 {
			_ = calls.Write(a)
		}
	}
}

// hostConn is a node's end of a connection.
type hostConn struct {
	net.Conn
	network *network
	host
}

func (c hostConn) Write(p []byte) (int, error) {
	wait := c.delay
	if now := c.network.now(); now >= c.hangsFrom {
		wait = max(wait, c.hangsUntil-now)
	}
	sleep.For(c.network.t.Context(), wait)
	return c.Conn.Write(p)
}

type countedConn struct {
	net.Conn
	closed func()
}

func (c countedConn) Close() error {
	c.closed()
	return c.Conn.Close()
}

// oneConn is a listener that accepts one given connection.
type oneConn struct {
	net.Listener
	conn net.Conn
}

func (l *oneConn) Accept() (conn net.Conn, _ error) {
	if conn, l.conn = l.conn, nil; conn != nil {
		return conn, nil
	}
	return l.Listener.Accept()
}

// emptyVault has no secrets, and sends each watch an event every two seconds.
type emptyVault struct {
	hexrv1.UnimplementedVaultServer
	hexrv1.UnimplementedAuthServer
}

func (emptyVault) BrokerToken(context.Context, *hexrv1.BrokerTokenRequest) (*hexrv1.BrokerTokenResponse, error) {
	return &hexrv1.BrokerTokenResponse{}, nil
}

func (emptyVault) List(context.Context, *hexrv1.ListRequest) (*hexrv1.ListResponse, error) {
	return &hexrv1.ListResponse{}, nil
}

func (emptyVault) Watch(_ *hexrv1.WatchRequest, stream grpc.ServerStreamingServer[hexrv1.WatchEvent]) error {
	for stream.Send(&hexrv1.WatchEvent{}) == nil && sleep.For(stream.Context(), 2*time.Second) {
	}
	return nil
}
