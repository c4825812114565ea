package broker

import (
	"bufio"
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/test/bufconn"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// useFunc is a cluster that only decides uses.
type useFunc func(*hexrv1.UseRequest) (client.Used, error)

func (f useFunc) Use(_ context.Context, req *hexrv1.UseRequest) (client.Used, error) { return f(req) }

func (useFunc) CheckUse(context.Context, string, []string) (map[string]error, error) { return nil, nil }

func (useFunc) RenewBegin(context.Context, string, string, string, uint64) (uint64, error) {
	return 0, errors.ErrUnsupported
}

func (useFunc) RenewCommit(context.Context, string, string, uint64, client.Value) (uint64, error) {
	return 0, errors.ErrUnsupported
}

// FuzzFrontAndBrokerAgree checks that a broker asks only for secrets that the front allowed, and for the same role and scope.
func FuzzFrontAndBrokerAgree(f *testing.F) {
	for _, uri := range []string{
		"/a.example/x", "/a.example/x?k=hexr%7Eb", "/hexr~a/a.example/x?k=hexr~b~~tag", "/hexr~a~~tag/a.example/",
		"/a.example/bothexr~a/x", "/a.example/hexr%7Eb~~tag", "/hexr~a/a.example/hexr~b",
		"/hexr~?%/a.example/x?k=hexr%7Eb", "/hexr~a?%/a.example/x?k=hexr%7Eb", "/a.example/?%;k=hexr%7Eb#hexr~c",
	} {
		for _, headers := range []string{
			"Accept: */*", "Authorization: Basic eDpoZXhyfmE=", "X-Key: hexr~a\r\nConnection: x-key, authorization",
			"Hexr-Agent-Token: hexr~a\r\nHexr-Agent-Token: scope=x", "Upgrade: hexr~a\r\nConnection: upgrade", "User-Agent: a\r\nUser-Agent: hexr~a",
		} {
			f.Add(uri, headers)
		}
	}
	type use struct{ token, path, scope string }
	var allowed, asked sync.Map // with a use as the key
	b := New(Config{Vault: useFunc(func(req *hexrv1.UseRequest) (client.Used, error) {
		asked.Store(use{req.GetAgentToken(), req.GetPath(), req.GetScope()}, true)
		if req.GetPath() == "a" { // so that the broker also asks about a second secret. It cannot exchange this one, and so sends nothing
			return client.Used{Target: bearer("a.example", ""), Role: &hexrv1.CloudRole{}}, nil
		}
		return client.Used{}, &client.Error{Code: codes.NotFound, Reason: "NOT_FOUND"}
	})})
	between, ca := bufconn.Listen(64<<10), testcluster.NewAuthority(f).CA
	var serving sync.WaitGroup
	serving.Go(func() { _ = b.Serve(f.Context(), between) })
	f.Cleanup(serving.Wait)
	role := func(agent string) front.Config {
		token, err := ca.MintJWT(spiffeid.RequireFromPath(testcluster.Domain, agent), []string{"broker"}, 24*time.Hour)
		return front.Config{
			Dial: between.DialContext, Broker: "broker", Key: "KEY",
			Token: func(context.Context, string) (string, error) { return token, err },
			Allow: func(path string) error { allowed.Store(use{token, path, "of " + path}, true); return nil },
			Scope: func(path string) string { return "of " + path },
		}
	}
	cfg := role(agentPath)
	cfg.Roles = map[string]front.Config{"tag": role("/agent/acme/bot/writer")}
	front := front.New(cfg)
	try := func(uri, headers string) (atBroker []use) {
		allowed.Clear()
		asked.Clear()
		text := "GET /KEY" + uri + " HTTP/1.1\r\nHost: localhost\r\n" + headers + "\r\n\r\n"
		if r, err := http.ReadRequest(bufio.NewReader(strings.NewReader(text))); err == nil && r.ContentLength == 0 {
			front.ServeHTTP(httptest.NewRecorder(), r)
		}
		for u := range asked.Range {
			atBroker = append(atBroker, u.(use))
		}
		return atBroker
	}
	if got := try("/a.example/", "X-Key: hexr~a hexr~b"); len(got) != 2 {
		f.Fatalf("a request with two secrets makes the broker ask for %d", len(got))
	}
	f.Fuzz(func(t *testing.T, uri, headers string) {
		for _, u := range try(uri, headers) {
			if _, ok := allowed.Load(u); !ok {
				t.Errorf("the broker asked for %q in the scope %q, which the front did not allow for this role", u.path, u.scope)
			}
		}
	})
}
