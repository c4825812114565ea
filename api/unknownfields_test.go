package api_test

import (
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/internal/frames"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// newer adds a field that only a newer version would know.
func newer[M proto.Message](m M) M {
	m.ProtoReflect().SetUnknown(protowire.AppendVarint(protowire.AppendTag(nil, 9999, protowire.VarintType), 1))
	return m
}

// TestUnknownFieldsAreRefused: the field may be a restriction, and a secret must not be stored without it.
func TestUnknownFieldsAreRefused(t *testing.T) {
	t.Parallel()
	const agent, refusal = "/agent/acme/bot/main", "a field that this node does not know"
	node := startNode(t)
	vault := hexrv1.NewVaultClient(node.GRPC(agent))
	put := func() *hexrv1.PutRequest { return &hexrv1.PutRequest{Path: "k", Value: []byte("v")} }
	nested := put()
	nested.Binding = newer(&hexrv1.Binding{})
	_, err1 := vault.Put(t.Context(), newer(put()))
	_, err2 := vault.Put(t.Context(), nested)
	watch, err3 := vault.Watch(t.Context(), newer(&hexrv1.WatchRequest{}))
	if err3 == nil {
		_, err3 = watch.Recv()
	}
	for name, err := range map[string]error{"a request": err1, "a nested message": err2, "a stream": err3} {
		if status.Code(err) != codes.InvalidArgument || !strings.Contains(err.Error(), refusal) {
			t.Errorf("%s: %v", name, err)
		}
	}

	conn, err := testcluster.DialTLS(node.TLS(agent, "hexr-session"))(t.Context(), "tcp", node.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	session := frames.New(conn, 1<<20, time.Minute)
	call := func(req *hexrv1.PutRequest) *hexrv1.Call {
		data, err := proto.Marshal(req)
		if err != nil {
			t.Fatal(err)
		}
		return &hexrv1.Call{Id: 1, Method: hexrv1.Vault_Put_FullMethodName, Request: data}
	}
	for name, c := range map[string]*hexrv1.Call{"a session's request": call(newer(put())), "a session's call": newer(call(put()))} {
		var answer hexrv1.Answer
		if err := session.Write(c); err != nil {
			t.Fatal(err)
		}
		if err := session.Read(&answer); err != nil || !strings.Contains(answer.GetError().GetMessage(), refusal) {
			t.Errorf("%s: %v, %v", name, &answer, err)
		}
	}
	if _, err := vault.Get(t.Context(), &hexrv1.GetRequest{Path: "k"}); status.Code(err) != codes.NotFound {
		t.Errorf("a refused put was stored: %v", err)
	}
}

// TestNodesAcceptUnknownFields: during an upgrade, the calling node may be newer.
func TestNodesAcceptUnknownFields(t *testing.T) {
	t.Parallel()
	node := startNode(t)
	if err := node.Peers("/hexr/node/n1", node.ID()).Change(t.Context(), "n1", node.Addr(), newer(&clusterpb.ChangeRequest{
		Kind: clusterpb.ChangeRequest_KIND_ADDRESS, Address: node.Addr(),
	})); err != nil {
		t.Error(err)
	}
}
