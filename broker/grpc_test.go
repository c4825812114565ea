package broker

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/broker/outbound"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/internal/certpem"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

const (
	grpcHost   = "api.openai.com:443"
	grpcMethod = "/v1/Chat"
)

// serveGRPC starts a real gRPC server that answers every method, and returns the way to it.
func (s *stage) serveGRPC(t *testing.T, answer func(grpc.ServerStream) error) outbound.Upstream {
	t.Helper()
	pair, err := certpem.SelfSigned(x509.Certificate{DNSNames: []string{"api.openai.com"}, NotAfter: time.Now().Add(time.Hour)}, nil)
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer(grpc.Creds(credentials.NewServerTLSFromCert(&pair)),
		grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error { return answer(stream) }))
	upstream := s.services.upstream()
	upstream.CAs = x509.NewCertPool()
	upstream.CAs.AddCert(pair.Leaf)
	upstream.ConnectTo[grpcHost] = serveUntilEnd(t, "tcp", "127.0.0.1:0", func(ctx context.Context, l net.Listener) error {
		context.AfterFunc(ctx, server.Stop)
		return server.Serve(l)
	})
	return upstream
}

// dialGRPC starts a broker and a front, and returns a real client that uses the front as its proxy.
func (s *stage) dialGRPC(t *testing.T, upstream outbound.Upstream, options ...grpc.DialOption) *grpc.ClientConn {
	t.Helper()
	own := *s
	own.socket = s.startBroker(t, upstream)
	return own.dialGRPCFront(t, upstream, options...)
}

// dialGRPCFront uses the stage's broker. Its front has a sandbox's tunnels, which check addresses.
func (s *stage) dialGRPCFront(t *testing.T, upstream outbound.Upstream, options ...grpc.DialOption) *grpc.ClientConn {
	t.Helper()
	tunnels, err := front.NewTunnels(front.TunnelsConfig{Services: []string{grpcHost}, Upstream: upstream, Sandbox: true})
	if err != nil {
		t.Fatal(err)
	}
	tunnels.Reaches = func(service string) bool { return service == grpcHost }
	front := strings.TrimPrefix(s.startFront(t, agentPath, front.Config{Key: "KEY", Tunnels: tunnels}), "http://")
	connect := func(ctx context.Context, to string) (net.Conn, error) {
		conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", front)
		if err != nil {
			return nil, err
		}
		_, _ = fmt.Fprintf(conn, "CONNECT %s HTTP/1.1\r\nProxy-Authorization: Basic %s\r\n\r\n", to, base64.StdEncoding.EncodeToString([]byte("hexrd:KEY")))
		_, err = bufio.NewReader(conn).Discard(len("HTTP/1.1 200 Connection established\r\n\r\n"))
		return conn, err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(tunnels.Certificate())
	conn, err := grpc.NewClient("passthrough:///"+grpcHost,
		append(options, grpc.WithContextDialer(connect), grpc.WithTransportCredentials(credentials.NewTLS(&tls.Config{RootCAs: roots})))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func withBearer(t *testing.T, key string) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	t.Cleanup(cancel)
	return metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+key)
}

func invoke(t *testing.T, conn *grpc.ClientConn, method, key string, options ...grpc.CallOption) (string, error) {
	var answer wrapperspb.StringValue
	err := conn.Invoke(withBearer(t, key), method, wrapperspb.String("hi"), &answer, options...)
	return answer.GetValue(), err
}

// Each reply arrives before the next message is sent, and the service ends the call while the client's side is open.
func TestGRPCConversation(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	t.Run("socket", func(t *testing.T) { converse(t, s) })
	t.Run("tls", func(t *testing.T) { converse(t, s.onNetwork(t)) })
}

func converse(t *testing.T, s *stage) {
	farewell := strings.Repeat("bye.", 1500)
	conn := s.dialGRPC(t, s.serveGRPC(t, func(stream grpc.ServerStream) error {
		var said wrapperspb.StringValue
		for stream.RecvMsg(&said) == nil && said.GetValue() != "" {
			_ = stream.SendMsg(&said)
		}
		return status.Error(codes.Aborted, farewell)
	}))
	for _, key := range []string{placeholder, "a-readable-key"} {
		for _, words := range [][]string{{"one", strings.Repeat("long", 500_000), "three"}, nil} {
			stream, err := conn.NewStream(withBearer(t, key), &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, grpcMethod)
			if err != nil {
				t.Fatal(err)
			}
			var heard wrapperspb.StringValue
			for _, word := range words {
				_ = stream.SendMsg(wrapperspb.String(word))
				if err := stream.RecvMsg(&heard); err != nil || heard.GetValue() != word {
					t.Fatalf("with %s: %.20q, %v", key, heard.GetValue(), err)
				}
			}
			_ = stream.SendMsg(wrapperspb.String(""))
			if got := status.Convert(stream.RecvMsg(&heard)); got.Code() != codes.Aborted || got.Message() != farewell {
				t.Errorf("with %s, after %d messages: %.200s", key, len(words), got)
			}
		}
	}
}

func TestGRPCStatusDuringAnUpload(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	s := newStage(t)
	conn := s.dialGRPC(t, s.serveGRPC(t, func(grpc.ServerStream) error { return status.Error(codes.Aborted, "enough") }))
	chunk := wrapperspb.Bytes(make([]byte, 100_000))
	for range 40 {
		stream, err := conn.NewStream(withBearer(t, placeholder), &grpc.StreamDesc{ClientStreams: true}, grpcMethod)
		if err != nil {
			t.Fatal(err)
		}
		for err == nil {
			err = stream.SendMsg(chunk)
		}
		if err := stream.RecvMsg(new(wrapperspb.BytesValue)); status.Code(err) != codes.Aborted {
			t.Fatal(err)
		}
	}
}

// net/http would allow 250.
func TestGRPCManyOpenStreams(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	s := newStage(t)
	conn := s.dialGRPC(t, s.serveGRPC(t, func(stream grpc.ServerStream) error {
		_ = stream.SendMsg(wrapperspb.String("hello"))
		<-stream.Context().Done()
		return nil
	}))
	for i := range 260 {
		stream, err := conn.NewStream(withBearer(t, "a-readable-key"), &grpc.StreamDesc{ServerStreams: true}, grpcMethod)
		if err == nil {
			err = stream.RecvMsg(new(wrapperspb.StringValue))
		}
		if err != nil {
			t.Fatalf("stream %d: %v", i, err)
		}
	}
}

func TestGRPCRetryPolicyApplies(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	var attempts atomic.Int32
	conn := s.dialGRPC(t, s.serveGRPC(t, func(stream grpc.ServerStream) error {
		if attempts.Add(1)%2 == 1 {
			return status.Error(codes.ResourceExhausted, "slow down")
		}
		return stream.SendMsg(wrapperspb.String("hello"))
	}), grpc.WithDefaultServiceConfig(`{"methodConfig": [{"name": [{}], "retryPolicy": {"maxAttempts": 2,
		"initialBackoff": "0.001s", "maxBackoff": "0.001s", "backoffMultiplier": 1, "retryableStatusCodes": ["RESOURCE_EXHAUSTED"]}}]}`))
	for _, key := range []string{placeholder, "a-readable-key"} {
		if got, err := invoke(t, conn, grpcMethod, key); got != "hello" {
			t.Errorf("with %s: %q, %v", key, got, err)
		}
	}
}

func TestGRPCRefusals(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	upstream := s.services.upstream()
	upstream.Private = nil
	conn := s.dialGRPC(t, upstream)
	for _, c := range []struct {
		method, key string
		code        codes.Code
		message     string
	}{
		{"/v2/100%C3%A9", placeholder, codes.PermissionDenied, "POST https://api.openai.com/v2/100%C3%A9 was refused"},
		{grpcMethod, wire.Placeholder("missing"), codes.NotFound, "(NOT_FOUND)"},
		{grpcMethod, placeholder + " hexr~b hexr~c", codes.InvalidArgument, wire.ErrTooManySecrets.Message},
		{grpcMethod, placeholder, codes.PermissionDenied, "(PRIVATE_ADDRESS)"},
		{grpcMethod, "a-readable-key", codes.PermissionDenied, "the host resolves to a private address"},
	} {
		_, err := invoke(t, conn, c.method, c.key)
		if got := status.Convert(err); got.Code() != c.code || !strings.HasPrefix(got.Message(), wire.ErrorPrefix) || !strings.Contains(got.Message(), c.message) {
			t.Errorf("%s with %s: %v", c.method, c.key, err)
		}
	}
	if seen := s.services.take(); len(seen) > 0 {
		t.Errorf("the service got %v", seen)
	}
}

// A gRPC server closes a connection after its fourth ping without data in between, which would be after a minute.
func TestGRPCServiceMayThinkLong(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	s := newStage(t)
	conn := s.dialGRPC(t, s.serveGRPC(t, func(stream grpc.ServerStream) error {
		time.Sleep(65 * time.Second)
		return stream.SendMsg(wrapperspb.String("hello"))
	}))
	if got, err := invoke(t, conn, grpcMethod, placeholder); got != "hello" {
		t.Errorf("%q, %v", got, err)
	}
}

func attackGRPC(t *testing.T, s *stage) {
	before := len(s.In(t).Granted("use"))
	conn := s.dialGRPC(t, s.serveGRPC(t, func(stream grpc.ServerStream) error {
		key := strings.TrimPrefix(metadata.ValueFromIncomingContext(stream.Context(), "authorization")[0], "Bearer ")
		if key != realKey {
			t.Errorf("the service got %q", key)
		}
		stream.SetTrailer(metadata.Pairs("echo", key, "echo-bin", key))
		if method, _ := grpc.MethodFromServerStream(stream); method != grpcMethod {
			failure, _ := status.New(codes.Unauthenticated, key).WithDetails(wrapperspb.String(key))
			return failure.Err()
		}
		_ = stream.SetHeader(metadata.Pairs("echo", key, "echo-bin", key))
		return stream.SendMsg(wrapperspb.String(key))
	}))
	stars := strings.Repeat("*", len(realKey))
	var header, trailer, errorTrailer metadata.MD
	if got, err := invoke(t, conn, grpcMethod, placeholder, grpc.Header(&header), grpc.Trailer(&trailer)); got != stars {
		t.Errorf("in a message: %q, %v", got, err)
	}
	_, err := invoke(t, conn, "/v1/Fail", placeholder, grpc.Trailer(&errorTrailer))
	if got := status.Convert(err); got.Code() != codes.Unauthenticated || got.Message() != stars || len(got.Details()) > 0 {
		t.Errorf("in a status: %v", got.Proto())
	}
	for _, echoed := range []metadata.MD{header, trailer, errorTrailer} {
		if strings.Join(echoed["echo"], "") != stars || echoed["echo-bin"] != nil {
			t.Errorf("in metadata: %v", echoed)
		}
	}
	if rows := len(s.In(t).Granted("use")) - before; rows != 2 {
		t.Errorf("two calls on one connection have %d audit rows", rows)
	}

	conn = s.dialGRPC(t, s.upstream)
	s.services.answers(t, func(w http.ResponseWriter, r *http.Request) {
		if accepted := r.Header.Get("Grpc-Accept-Encoding"); accepted != "identity" {
			t.Errorf("the service may compress with %q", accepted)
		}
		w.Header()["Content-Type"], w.Header()["Grpc-Encoding"] = []string{"application/grpc"}, []string{"gzip"}
		w.Header()["Grpc-Status"] = r.URL.Query()["status"]
		_, _ = io.WriteString(w, "\x01\x00\x00\x00\x01x")
	})
	if _, err := invoke(t, conn, grpcMethod, placeholder); !strings.Contains(status.Convert(err).Message(), errCompressedCall.Message) {
		t.Errorf("a compressed response: %v", err)
	}
	r := request(t, "POST", s.base+"/api.openai.com"+grpcMethod+"?status=0", "")
	r.Header.Set("Content-Type", "application/grpc")
	if got := send(t, r); got.reason != "COMPRESSED" {
		t.Errorf("a compressed body after a status: %d %q", got.status, got.body)
	}
}
