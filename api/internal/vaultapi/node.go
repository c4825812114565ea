// Package vaultapi translates HashiCorp Vault's HTTP API (KV version 2, logins and tokens) into calls of hexrd's own methods.
// It decides no access: the node authenticates, limits, authorises and audits each call as usual. See docs/vault.md.
package vaultapi

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm"
)

// Node makes the calls of one HTTP request, in its caller's name.
type Node interface {
	// Call invokes a unary method by its full gRPC name.
	Call(ctx context.Context, method string, req proto.Message) (proto.Message, error)
	// Write is Put with Vault's check-and-set, for which a deleted or destroyed version is still the current one.
	Write(ctx context.Context, req *hexrv1.PutRequest) (*hexrv1.PutResponse, error)
	// DeleteVersion hides one version (0: the current one), and keeps it. It needs feature level 4.
	DeleteVersion(ctx context.Context, path, scope string, version uint64) error
	// UndeleteVersion reverses DeleteVersion. It reports a conflict while the whole secret is deleted.
	UndeleteVersion(ctx context.Context, path, scope string, version uint64) error
	// Unreadable describes the deleted or destroyed version that the latest call failed to get, or is nil.
	Unreadable() *hexrv1.SecretInfo
	// Login issues a token to the holder of an OIDC ID token.
	Login(ctx context.Context, idToken string) (Token, error)
	// CreateToken issues a token that does not outlive the caller's credential. A ttl of 0 asks for the longest lifetime.
	CreateToken(ctx context.Context, ttl time.Duration) (Token, error)
	// Class is the caller's class, or zero if it has none.
	Class() fsm.Class
	// State is the cluster's state as the node has applied it.
	State() *fsm.State
	// RequestID identifies the audit row of the latest call.
	RequestID() string
}

// Token is what Vault's clients send as X-Vault-Token.
type Token struct {
	Text    string
	Class   fsm.Class
	Expires time.Time
}

// call is Node.Call with a typed response.
func call[Response proto.Message](ctx context.Context, n Node, method string, req proto.Message) (Response, error) {
	resp, err := n.Call(ctx, method, req)
	typed, _ := resp.(Response)
	return typed, err
}
