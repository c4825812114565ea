package api_test

import (
	"crypto/tls"
	"fmt"
	"testing"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/frames"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// sessionOf is a session that an identity has opened.
type sessionOf struct {
	t     testing.TB
	calls *frames.Conn
	last  uint64
}

func (l *limited) session(path string) *sessionOf {
	l.t.Helper()
	d := tls.Dialer{Config: l.TLS(path, "hexr-session")}
	conn, err := d.DialContext(l.t.Context(), "tcp", l.Addr())
	if err != nil {
		l.t.Fatal(err)
	}
	l.t.Cleanup(func() { _ = conn.Close() })
	return &sessionOf{t: l.t, calls: frames.New(conn, 2<<20, time.Minute)}
}

func (s *sessionOf) send(method string, req proto.Message) error {
	s.t.Helper()
	data, err := proto.Marshal(req)
	if err != nil {
		s.t.Fatal(err)
	}
	s.last++
	return s.calls.Write(&hexrv1.Call{Id: s.last, Method: method, Request: data})
}

// ask makes a call. It returns the reason if the call was refused.
func (s *sessionOf) ask(method string, req, resp proto.Message) (reason string) {
	s.t.Helper()
	if err := s.send(method, req); err != nil {
		s.t.Fatal(err)
	}
	a := &hexrv1.Answer{}
	if err := s.calls.Read(a); err != nil {
		s.t.Fatal(err)
	}
	if err := proto.Unmarshal(a.GetResponse(), resp); err != nil || a.GetId() != s.last {
		s.t.Fatal("an answer to another call, or none", err)
	}
	return a.GetError().GetReason()
}

// TestSessionRefusesAlike calls every method as every class, with an empty request. In a session and
// over gRPC the answer has the same reason, and the audit gets as many rows.
func TestSessionRefusesAlike(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	l := newLimited(t)
	if err := l.Operator.Block(t.Context(), "agent/acme/blocked"); err != nil {
		t.Fatal(err)
	}
	for _, as := range []string{"/agent/acme/bot/main", "/agent/acme/blocked/main", "/hexr/provisioner/acme/ci", "/hexr/auditor/eve", "/hexr/operator/ann", "/hexr/node/n9"} {
		conn := l.GRPC(as)
		s := l.session(as)
		for _, m := range unaryMethods() {
			name := fmt.Sprintf("/%s/%s", m.Parent().FullName(), m.Name())
			req := dynamicpb.NewMessage(m.Input())
			before := l.rows()
			alone := reasonOf(conn.Invoke(t.Context(), name, req, dynamicpb.NewMessage(m.Output())))
			between := l.rows()
			carried := s.ask(name, req, dynamicpb.NewMessage(m.Output()))
			after := l.rows()
			if alone != carried || between-before != after-between {
				t.Errorf("%s by %s: alone %q and %d rows, carried %q and %d rows", name, as, alone, between-before, carried, after-between)
			}
		}
	}
}

// unaryMethods are all calls that are answered once.
func unaryMethods() (methods []protoreflect.MethodDescriptor) {
	for _, file := range []protoreflect.FileDescriptor{hexrv1.File_api_hexr_v1_vault_proto, hexrv1.File_api_hexr_v1_audit_proto, hexrv1.File_api_hexr_v1_cluster_proto} {
		for i := range file.Services().Len() {
			for j := range file.Services().Get(i).Methods().Len() {
				if m := file.Services().Get(i).Methods().Get(j); !m.IsStreamingServer() {
					methods = append(methods, m)
				}
			}
		}
	}
	return methods
}

// rows is the number of audit rows on the node.
func (l *limited) rows() uint64 {
	l.t.Helper()
	s, err := l.Operator.Status(l.t.Context())
	if err != nil {
		l.t.Fatal(err)
	}
	return s.GetAuditSize()
}

// reasonOf is the reason of a call that failed.
func reasonOf(err error) string {
	for _, d := range status.Convert(err).Details() {
		if info, ok := d.(*errdetails.ErrorInfo); ok {
			return info.GetReason()
		}
	}
	return ""
}

// TestSessionLimits: calls in a session have the same limits as over gRPC. The session itself doesn't
// count as a stream.
func TestSessionLimits(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	const agent = "/agent/acme/bot/main"
	l := newLimited(t)
	l.set("streams_max", "1")
	var s *sessionOf
	for range 3 {
		s = l.session(agent)
		if reason := s.ask(hexrv1.Vault_Get_FullMethodName, &hexrv1.GetRequest{Path: "k"}, &hexrv1.GetResponse{}); reason != "NOT_FOUND" {
			t.Fatalf("a get is answered %q", reason)
		}
	}
	l.set("rate_per_second", "1", "rate_burst", "1")
	for n := 0; ; n++ {
		reason := s.ask(hexrv1.Vault_Get_FullMethodName, &hexrv1.GetRequest{Path: "k"}, &hexrv1.GetResponse{})
		if reason == "RATE_LIMITED" {
			break
		}
		if reason != "NOT_FOUND" || n > 100 {
			t.Fatalf("get %d beyond the rate is answered %q", n, reason)
		}
	}
}

// TestSessionUnread: a caller that doesn't read its answers loses the session.
func TestSessionUnread(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	const greedy = "/agent/acme/greedy/main"
	const answers = 64 // of 1 MiB, twice what may be unread
	l := newLimited(t)
	l.set("value_max_bytes", "1048576", "rate_burst", "1000000", "rate_per_second", "1000000")
	if _, err := l.client(greedy).Put(t.Context(), "k", make([]byte, 1<<20), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	reads, unread := l.session(greedy), l.session(greedy)
	for range answers {
		if reason := reads.ask(hexrv1.Vault_Get_FullMethodName, &hexrv1.GetRequest{Path: "k"}, &hexrv1.GetResponse{}); reason != "" {
			t.Fatalf("a get that is read is answered %q", reason)
		}
	}
	testcluster.Until(t, "the connection that is not read to end", func() bool { // a busy node may refuse some of the gets
		return unread.send(hexrv1.Vault_Get_FullMethodName, &hexrv1.GetRequest{Path: "k"}) != nil
	})
	testcluster.Until(t, "the calls of that session to end", func() bool {
		reason := reads.ask(hexrv1.Vault_Get_FullMethodName, &hexrv1.GetRequest{Path: "k"}, &hexrv1.GetResponse{})
		crowdedOut := reason == "TOO_MANY_IN_FLIGHT" || reason == "VALUE_NOT_SENT" // they fill the caller's limit, or this get's batch
		if reason != "" && !crowdedOut {
			t.Fatalf("a get that is read is answered %q", reason)
		}
		return reason == ""
	})
}
