package broker

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/wrapperspb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/credential"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

const (
	pairHost            = "api.other.com"
	firstKey, secondKey = "k1-Qw83nd72hfK20", "k2-Zp47xm91bvL65"
)

func (s *stage) bind(t *testing.T, path, value string, target *hexrv1.Target) {
	t.Helper()
	s.put(t, path, value, &hexrv1.Binding{Targets: []*hexrv1.Target{target}})
}

// putPair stores the secrets first and second.
func (s *stage) putPair(t *testing.T, first, second *hexrv1.Target) {
	t.Helper()
	s.bind(t, "first", firstKey, first)
	s.bind(t, "second", secondKey, second)
}

// pairRequest is a GET with the placeholders of first and second.
func pairRequest(t *testing.T, base, path string) *http.Request {
	t.Helper()
	r := bare(t, base+"/"+pairHost+path)
	r.Header.Set("Authorization", "Bearer hexr~first")
	r.Header.Set("X-Second", "hexr~second")
	return r
}

// gotHeaders wants that the last request to a service succeeded, and had these headers.
func (s *stage) gotHeaders(t *testing.T, got reply, want map[string]string) {
	t.Helper()
	seen := s.services.take()
	if got.status != http.StatusOK || len(seen) == 0 {
		t.Fatalf("%d %s", got.status, got.body)
	}
	for name, value := range want {
		if last := seen[len(seen)-1].Header; strings.Join(last.Values(name), ",") != value {
			t.Errorf("the service got %v, want %s: %s", last, name, value)
		}
	}
}

func TestTwoKeys(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	both := map[string]string{"Authorization": "Bearer " + firstKey, "X-Second": secondKey}
	s.putPair(t, bearer(pairHost, ""), inHeader("X-Second", pairHost, ""))

	t.Run("each has its audit row", func(t *testing.T) {
		s.gotHeaders(t, send(t, pairRequest(t, s.base, "/")), both)
		if rows := s.Granted("use"); len(rows) != 2 || rows[0].GetPath() != "first" || rows[1].GetPath() != "second" {
			t.Errorf("the audit has %v", rows)
		}
	})
	t.Run("the front must allow each", func(t *testing.T) {
		for _, withheld := range []string{"first", "second"} {
			base := s.startFront(t, agentPath, front.Config{Allow: func(path string) error {
				if path == withheld {
					return &client.Error{Code: codes.PermissionDenied, Reason: "OTHER_SECRET"}
				}
				return nil
			}})
			s.refused(t, withheld, send(t, pairRequest(t, base, "/")), "OTHER_SECRET")
		}
	})
	t.Run("a child must have got each", func(t *testing.T) {
		tunnels, err := front.NewTunnels(front.TunnelsConfig{Services: []string{pairHost + ":443"}, DenyOthers: true})
		if err != nil {
			t.Fatal(err)
		}
		tunnels.ServicesOf = map[string][]string{"first": {pairHost + ":443"}, "second": {pairHost + ":443"}}
		address := s.startFront(t, agentPath, front.Config{Key: "KEY", Tunnels: tunnels})
		call := func(keys string) reply {
			return sendBy(t, proxyClient(t, tunnels, address, narrowed("KEY", keys)), pairRequest(t, "https:/", "/"))
		}
		s.refused(t, "only the first", call("hexr~first"), "OTHER_SECRET")
		s.refused(t, "only the second", call("hexr~second"), "OTHER_SECRET")
		s.gotHeaders(t, call("hexr~first hexr~second"), both)
	})
	t.Run("a role sends both", func(t *testing.T) {
		role := front.Config{
			Dial:  func(ctx context.Context) (net.Conn, error) { return (&net.Dialer{}).DialContext(ctx, "unix", s.socket) },
			Token: func(_ context.Context, audience string) (string, error) { return s.token(agentPath, audience) },
		}
		r := pairRequest(t, s.startFront(t, "/agent/acme/stranger/main", front.Config{Roles: map[string]front.Config{"a": role, "b": role}}), "/")
		r.Header.Set("Authorization", "Bearer hexr~first~~a")
		r.Header.Set("X-Second", "hexr~second~~a")
		s.gotHeaders(t, send(t, r), both)
		r.Header.Set("X-Second", "hexr~second~~b")
		s.refused(t, "two roles", send(t, r), "TWO_ROLES")
	})
	t.Run("each has its lead", func(t *testing.T) {
		try := func(first, second string) reply {
			r := pairRequest(t, s.base, "/")
			r.Header.Set("Authorization", "Bearer "+first+"hexr~led1")
			r.Header.Set("X-Second", second+"hexr~led2")
			return send(t, r)
		}
		s.put(t, "led1", firstKey, &hexrv1.Binding{Lead: firstLead, Targets: []*hexrv1.Target{bearer(pairHost, "")}})
		s.put(t, "led2", secondKey, &hexrv1.Binding{Lead: secondLead, Targets: []*hexrv1.Target{inHeader("X-Second", pairHost, "")}})
		s.gotHeaders(t, try(firstLead, secondLead), both)
		s.gotHeaders(t, try(firstLead, ""), both)
		s.refused(t, "swapped leads", try(secondLead, firstLead), "STALE_PLACEHOLDER")
		s.refused(t, "an old second lead", try(firstLead, firstLead), "STALE_PLACEHOLDER")
	})
	t.Run("a bearer token beside a key that can be one", func(t *testing.T) {
		const host, key = "api.anthropic.com", "sk-ant-oat01-Qw83nd72hfK20"
		s.bind(t, "claude", key, inHeader("X-Api-Key", host, ""))
		s.bind(t, "gateway", secondKey, bearer(host, ""))
		r := bare(t, s.base+"/"+host+"/v1/x")
		r.Header = http.Header{"X-Api-Key": {"hexr~claude"}, "Authorization": {"Bearer hexr~gateway"}}
		s.gotHeaders(t, send(t, r), map[string]string{"X-Api-Key": key, "Authorization": "Bearer " + secondKey})
		r.Header = http.Header{"X-Note": {"hexr~gateway"}, "Authorization": {"Bearer hexr~claude"}}
		s.refused(t, "both as bearer tokens", send(t, r), "PLACE_CONFLICT")
	})
	t.Run("each has its cap", func(t *testing.T) {
		limit := client.LimitOptions{Scope: ownScope, Requests: new(uint64(1)), Per: "month"}
		if _, err := s.Client("/hexr/provisioner/acme/ann").SetLimit(t.Context(), "second", limit); err != nil {
			t.Fatal(err)
		}
		s.gotHeaders(t, send(t, pairRequest(t, s.base, "/")), both)
		got := send(t, pairRequest(t, s.base, "/"))
		if got.status == http.StatusOK { // the month has just ended
			s.services.take()
			got = send(t, pairRequest(t, s.base, "/"))
		}
		if s.refused(t, "beyond the cap", got, "LIMIT_REACHED"); !strings.Contains(got.body, "second: ") {
			t.Errorf("the refusal does not name the key: %s", got.body)
		}
	})
}

func TestTwoKeysHaveTheirOwnScopes(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	s.putPair(t, bearer(pairHost, ""), inHeader("X-Second", pairHost, ""))
	for path, target := range map[string]*hexrv1.Target{"first": bearer(pairHost, ""), "second": inHeader("X-Second", pairHost, "")} {
		own := client.PutOptions{Scope: mainScope, Binding: &hexrv1.Binding{Targets: []*hexrv1.Target{target}}}
		if _, err := s.Client("/hexr/provisioner/acme/ci").Put(t.Context(), path, []byte("mains-"+path), own); err != nil {
			t.Fatal(err)
		}
	}
	base := s.startFront(t, agentPath, front.Config{Scope: func(path string) string { return map[string]string{"second": ownScope}[path] }})
	r := pairRequest(t, base, "/")
	s.gotHeaders(t, send(t, r), map[string]string{"Authorization": "Bearer mains-first", "X-Second": secondKey})

	// net/http sends only the first User-Agent, so the broker finds fewer secrets than the front did.
	conn, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", r.Host)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	_, _ = fmt.Fprintf(conn, "GET /%s/ HTTP/1.1\r\nHost: %s\r\nUser-Agent: a\r\nUser-Agent: hexr~first\r\nX-Second: hexr~second\r\n\r\n", pairHost, r.Host)
	_, _ = conn.Read(make([]byte, 1))
	s.gotHeaders(t, reply{status: http.StatusOK}, map[string]string{"Authorization": "", "X-Second": secondKey})
}

func TestAccessTokenBesideAKey(t *testing.T) {
	t.Parallel()
	s := &stage{Cluster: testcluster.Start(t, 1), services: startServices(t, "api.openai.com", "auth.openai.com", pairHost)}
	s.socket = s.startBroker(t, s.services.upstream())
	base := s.startFront(t, agentPath, front.Config{})
	s.putGrant(t, credential.Grant{RefreshToken: "refresh-1"})
	role := &hexrv1.CloudRole{Provider: "openai", Settings: map[string]string{"service_account_id": "account", "identity_provider_id": "id"}}
	if _, err := s.Client("/hexr/provisioner/acme/ci").Put(t.Context(), "role", nil, client.PutOptions{Scope: ownScope, Role: role}); err != nil {
		t.Fatal(err)
	}
	for path, c := range map[string]struct {
		host, token string
		service     http.HandlerFunc
	}{
		"exchanged": {pairHost, "access-1", new(rotating).ServeHTTP},
		"role":      {"api.openai.com", "access-1234567890", (&exchanger{keys: s.issuer(t)}).ServeHTTP},
	} {
		s.services.answers(t, c.service)
		r := bare(t, base+"/"+c.host+"/v1/x")
		r.Header = http.Header{"Authorization": {wire.Placeholder(path)}, "X-Second": {"hexr~second"}}
		s.bind(t, "second", secondKey, inHeader("X-Second", c.host, "/elsewhere"))
		s.refused(t, "no exchange for a refused request", send(t, r), "UNBOUND")
		s.bind(t, "second", secondKey, bearer(c.host, ""))
		s.refused(t, "no exchange for one header", send(t, r), "PLACE_CONFLICT")
		s.bind(t, "second", secondKey, inHeader("X-Second", c.host, ""))
		got := send(t, r)
		if s.gotHeaders(t, got, map[string]string{"Authorization": "Bearer " + c.token, "X-Second": secondKey}); strings.Contains(got.body, c.token) {
			t.Errorf("the program got %s", got.body)
		}
	}
}

func TestTwoKeysInAGRPCCall(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	s.bind(t, "second", secondKey, inHeader("X-Second", "api.openai.com", ""))
	conn := s.dialGRPC(t, s.serveGRPC(t, func(stream grpc.ServerStream) error {
		got, _ := metadata.FromIncomingContext(stream.Context())
		keys := fmt.Sprint(got["authorization"], got["x-second"])
		return stream.SendMsg(wrapperspb.String(fmt.Sprint(keys, keys == "[Bearer "+realKey+"] ["+secondKey+"]")))
	}))
	var answer wrapperspb.StringValue
	err := conn.Invoke(metadata.AppendToOutgoingContext(withBearer(t, placeholder), "x-second", "hexr~second"), grpcMethod, wrapperspb.String("hi"), &answer)
	if got := strings.ReplaceAll(answer.GetValue(), "*", ""); err != nil || got != "[Bearer ] []true" {
		t.Errorf("got %q, %v", answer.GetValue(), err)
	}
}
