package api_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestUnreadAnswers: a caller that doesn't read its answers loses that connection and no other. A
// caller that reads as many keeps its connections.
func TestUnreadAnswers(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	const greedy, honest = "/agent/acme/greedy/main", "/agent/acme/bot/main"
	const answers = 64 // of 1 MiB, twice what may be unread
	l := newLimited(t)
	l.set("value_max_bytes", "1048576", "rate_burst", "1000000", "rate_per_second", "1000000", "in_flight_max", "2048")
	value := bytes.Repeat([]byte("v"), 1<<20)
	for _, as := range []string{greedy, honest} {
		if _, err := l.client(as).Put(t.Context(), "k", value, client.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	reads, keeps := l.GRPC(honest), l.GRPC(greedy)
	for range answers {
		for _, conn := range []*grpc.ClientConn{reads, keeps} {
			if _, err := hexrv1.NewVaultClient(conn).Get(t.Context(), &hexrv1.GetRequest{Path: "k"}); err != nil {
				t.Fatal(err)
			}
		}
	}
	// gRPC would connect again, or take whole answers for who does not read them: its
	// windows grow by what it measures.
	unread := l.GRPC(greedy, grpc.WithContextDialer(once()), grpc.WithStaticStreamWindowSize(64<<10), grpc.WithStaticConnWindowSize(64<<10))
	testcluster.Until(t, "the connection that is not read to end", func() bool { // a busy node may refuse some of the gets
		stream, err := unread.NewStream(t.Context(), &grpc.StreamDesc{ServerStreams: true}, hexrv1.Vault_Get_FullMethodName)
		if err == nil {
			_, _ = stream.SendMsg(&hexrv1.GetRequest{Path: "k"}), stream.CloseSend()
			_, _ = stream.Header() // one get at a time: a slow node would fall behind, and answer all too late
		}
		return unread.GetState() != connectivity.Ready
	})
	for _, conn := range []*grpc.ClientConn{reads, keeps} {
		var err error
		testcluster.Until(t, "the calls of that connection to end", func() bool {
			_, err = hexrv1.NewVaultClient(conn).Get(t.Context(), &hexrv1.GetRequest{Path: "k"})
			return status.Code(err) != codes.ResourceExhausted
		})
		if err != nil || conn.GetState() != connectivity.Ready {
			t.Errorf("a connection that is read: %v", err)
		}
	}
}

// TestReadAnswersDoNotCount: one connection carries more small calls than may be unread at a time.
func TestReadAnswersDoNotCount(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	l := newLimited(t)
	l.set("rate_burst", "10000")
	health := healthpb.NewHealthClient(l.GRPC(bot, grpc.WithContextDialer(once())))
	for i := range 5000 {
		if _, err := health.Check(t.Context(), &healthpb.HealthCheckRequest{}); err != nil {
			t.Fatalf("call %d: %v", i, err)
		}
	}
}

// TestUnreadAnswersOverHTTP: the same, where each connection has one answer.
func TestUnreadAnswersOverHTTP(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	l := newLimited(t)
	l.set("value_max_bytes", "1048576", "rate_burst", "1000000", "rate_per_second", "1000000", "in_flight_max", "2048")
	if _, err := l.client(bot).Put(t.Context(), "k", make([]byte, 1<<20), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	asked, unread := time.Now(), []net.Conn(nil)
	for range 3 { // answers of 24 MiB, since JSON has six bytes for a zero
		conn, err := (&tls.Dialer{Config: l.TLS(bot)}).DialContext(t.Context(), "tcp", l.Addr())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		const body = `{"paths":["k","k","k","k"]}`
		if _, err := fmt.Fprintf(conn, "POST /v1/secrets:batchGet HTTP/1.1\r\nHost: node\r\nContent-Length: %d\r\n\r\n%s", len(body), body); err != nil {
			t.Fatal(err)
		}
		unread = append(unread, conn)
	}
	testcluster.Until(t, "a connection that is not read to end", func() bool {
		return slices.ContainsFunc(unread, func(c net.Conn) bool {
			_, err := c.Write([]byte("\n"))
			return err != nil
		})
	})
	if time.Since(asked) > 50*time.Second {
		t.Error("the time that an answer may take ended it, and not its size")
	}
	l.pass(bot, "GET", "/v1/secrets/k", nil)
}

// once returns a dialer that works one time.
func once() func(context.Context, string) (net.Conn, error) {
	var dialled atomic.Bool
	return func(ctx context.Context, addr string) (net.Conn, error) {
		if dialled.Swap(true) {
			return nil, errors.New("this connection is made once")
		}
		return (&net.Dialer{}).DialContext(ctx, "tcp", addr)
	}
}
