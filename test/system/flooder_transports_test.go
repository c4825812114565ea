package system

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

type floodTable = map[string]func(*flooder, context.Context)

// floodCall is one call in the form of each transport.
type floodCall struct {
	method      string
	request     proto.Message
	http, vault string // "METHOD PATH [BODY]" below /v1/; Vault's is empty if it has no such call
}

const (
	largestValue = 64 << 10
	sessionValue = 26 << 10 // with the labels, almost the 32 KiB of a session message
)

// nestedObject has almost size bytes.
func nestedObject(size int) string {
	element := strings.Repeat(`{"":`, 80) + "0" + strings.Repeat("}", 80) + ","
	return `{"a":[` + strings.Repeat(element, size/len(element)-1) + "0]}"
}

// floodCalls returns the calls, whose puts have values of this size.
func floodCalls(size int) map[string]floodCall {
	const foreign, get, put = "spiffe://hexr.cloud/agent/other/bot/*", hexrv1.Vault_Get_FullMethodName, hexrv1.Vault_Put_FullMethodName
	paths, labels := strings.Split(strings.Repeat("k", 100), ""), map[string]string{}
	value, nested := strings.Repeat("v", size), nestedObject(size)
	for i := range 16 {
		labels[fmt.Sprintf("%064d", i)] = strings.Repeat("l", 256)
	}
	return map[string]floodCall{
		"reads":        {get, &hexrv1.GetRequest{Path: "k"}, "GET secrets/k", "GET secret/data/k"},
		"nested reads": {get, &hexrv1.GetRequest{Path: "nested"}, "GET secrets/nested", "GET secret/data/nested"},
		"denials":      {get, &hexrv1.GetRequest{Path: "k", Scope: foreign}, "GET secrets/k?scope=" + foreign, "GET agent/other/bot/data/k"},
		"big batches": {
			hexrv1.Vault_BatchGet_FullMethodName, &hexrv1.BatchGetRequest{Paths: paths},
			`POST secrets:batchGet {"paths":["` + strings.Join(paths, `","`) + `"]}`, "",
		},
		"large puts": {
			put, &hexrv1.PutRequest{Path: "k", Value: []byte(value), Metadata: labels},
			`PUT secrets/k {"value":"` + value + `"}`, `PUT secret/data/k {"data":{"value":"` + value + `"}}`,
		},
		"nested puts": {
			put, &hexrv1.PutRequest{Path: "nested", Value: []byte(nested), Object: true},
			fmt.Sprintf(`PUT secrets/nested {"object":true,"value":%q}`, nested), `PUT secret/data/nested {"data":` + nested + "}",
		},
		"small pages": { // no secret is overdue, so each call scans many
			hexrv1.Vault_List_FullMethodName, &hexrv1.ListRequest{PageSize: 1, Overdue: true},
			"GET secrets?page_size=1&overdue=true", "LIST secret/metadata",
		},
		"empty queries": { // they look through all of the caller's audit rows for what it never did
			hexrv1.Audit_Query_FullMethodName, &hexrv1.QueryRequest{PageSize: 1, Operation: "destroy"},
			"GET audit?page_size=1&operation=destroy", "",
		},
	}
}

// withCallFloods adds a flood of each call over each transport.
func withCallFloods(others floodTable) floodTable {
	all := maps.Clone(others)
	for name, call := range floodCalls(sessionValue) {
		all[name+" over sessions"] = func(f *flooder, ctx context.Context) { f.inSessions(ctx, call.method, call.request) }
	}
	for name, call := range floodCalls(largestValue) {
		all[name+" over gRPC"] = func(f *flooder, ctx context.Context) {
			f.calls(ctx, func(ctx context.Context, c *grpc.ClientConn) error {
				return c.Invoke(ctx, call.method, call.request, &emptypb.Empty{})
			})
		}
		all[name+" over HTTP"] = overHTTP(call.http)
		if call.vault != "" {
			all[name+" over Vault"] = overVault(call.vault)
		}
	}
	return all
}

func overHTTP(request string) func(*flooder, context.Context) {
	return func(f *flooder, ctx context.Context) { f.repeat(ctx, http.Header{}, request) }
}

func overVault(request string) func(*flooder, context.Context) {
	return func(f *flooder, ctx context.Context) {
		f.asStranger(ctx, http.Header{"X-Vault-Token": {f.vaultToken(ctx)}}, request)
	}
}

// heldWithToken begins a request on each of n connections that have only a Vault token. rest follows the token's header.
func heldWithToken(n int, line, rest string) func(*flooder, context.Context) {
	return func(f *flooder, ctx context.Context) {
		token := f.vaultToken(ctx)
		f.tls.Certificates = nil
		f.held(ctx, n, func(c net.Conn) error {
			_, err := fmt.Fprintf(c, "%s HTTP/1.1\r\nHost: x\r\nX-Vault-Token: %s\r\n%s", line, token, rest)
			return err
		})
	}
}

// vaultToken logs in, and retries until the flood ends.
func (f *flooder) vaultToken(ctx context.Context) string {
	web := &http.Client{Transport: &http.Transport{TLSClientConfig: f.tls.Clone()}}
	defer web.CloseIdleConnections()
	var login struct {
		Auth struct {
			Token string `json:"client_token"`
		}
	}
	for login.Auth.Token == "" && ctx.Err() == nil {
		if resp, err := web.Do(f.newRequest(ctx, "POST auth/cert/login")); err == nil {
			_ = json.NewDecoder(resp.Body).Decode(&login)
			_ = resp.Body.Close()
		}
	}
	return login.Auth.Token
}
