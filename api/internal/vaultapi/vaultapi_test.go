package vaultapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// folderNode only lists, from a folder with this many secrets.
type folderNode struct {
	Node
	secrets int
}

func (folderNode) Class() fsm.Class  { return fsm.ClassAgent }
func (folderNode) State() *fsm.State { return &fsm.State{TrustDomain: "example.org"} }

func (n folderNode) Call(_ context.Context, _ string, req proto.Message) (proto.Message, error) {
	from, _ := strconv.Atoi(req.(*hexrv1.ListRequest).GetPageToken())
	page := &hexrv1.ListResponse{}
	for i := from; i < min(from+pageSize, n.secrets); i++ {
		page.Secrets = append(page.Secrets, &hexrv1.SecretInfo{Path: fmt.Sprintf("%05d", i)})
	}
	if from+pageSize < n.secrets {
		page.NextPageToken = strconv.Itoa(from + pageSize)
	}
	return page, nil
}

func TestListIsNeverShortened(t *testing.T) {
	got, err := (&Request{node: folderNode{secrets: maxKeys}}).list(t.Context())
	if err != nil || len(got.Data.(object)["keys"].([]string)) != maxKeys {
		t.Errorf("the largest folder is incomplete: %v", err)
	}
	if _, err := (&Request{node: folderNode{secrets: maxKeys + 1}}).list(t.Context()); !errors.Is(err, errTooManyKeys) {
		t.Errorf("a larger folder: %v", err)
	}
}

func TestListPagesThroughLargeFolders(t *testing.T) {
	r := &Request{node: folderNode{secrets: 3 * maxKeys}, query: query{after: "10998", limit: 2}}
	if got, err := r.list(t.Context()); err != nil || fmt.Sprint(got.Data) != "map[keys:[10999 11000]]" {
		t.Errorf("got %v, %v", got, err)
	}
	r.query.limit = maxKeys + 1
	if _, err := r.list(t.Context()); !errors.Is(err, errTooManyKeys) {
		t.Errorf("too large a page: %v", err)
	}
}

// FuzzVaultRequest checks that bad input is a refusal, and that a mount has exactly the scope that it names.
func FuzzVaultRequest(f *testing.F) {
	f.Add("PUT", "agent/acme/bot/data/a/b", "", `{"data":{"a":[1]},"options":{"cas":"1"}}`)
	f.Add("GET", "process/acme/bot/*/metadata/", "list=true&version=1", "")
	f.Add("POST", "tenant/acme/destroy/k", "", `{"versions":[1,"2"]}`)
	f.Add("POST", "auth/token/create", "", `{"ttl":"1h","explicit_max_ttl":60,"policies":null}`)
	f.Add("SCAN", "kv/metadata/a", "after=b&limit=-1&exclude_deleted=false", `{"renewable":"false"}`)
	f.Fuzz(func(t *testing.T, method, path, query, body string) {
		r, err := Parse(folderNode{}, &http.Request{Method: method, URL: &url.URL{Path: prefix + path, RawQuery: query}}, []byte(body))
		if err != nil {
			if !errors.As(err, new(*refusal.Error)) {
				t.Fatal(err)
			}
			return
		}
		kind, _, _ := strings.Cut(r.mount.path, "/")
		want, scoped := map[string]fsm.ScopeKind{"tenant": fsm.ScopeTenant, "agent": fsm.ScopeAgent, "process": fsm.ScopeProcess}[kind]
		if scoped != (r.mount.scope != "") || scoped && parseScope(r.node, r.mount.scope).Kind() != want {
			t.Fatalf("the mount %q has the scope %q", r.mount.path, r.mount.scope)
		}
	})
}
