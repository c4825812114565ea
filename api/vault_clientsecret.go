package api

import (
	"context"

	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/credential"
	"github.com/hexrdev/hexrd/seal"
)

// SetClientSecret stores a client secret beside an OAuth grant.
func (v *vaultService) SetClientSecret(ctx context.Context, req *hexrv1.SetClientSecretRequest) (*hexrv1.SetClientSecretResponse, error) {
	secret := seal.NewPlaintext(req.GetClientSecret())
	defer secret.Wipe()
	if !isPassword(secret.Reveal()) {
		return nil, invalid("client_secret: it must be one line, and not a `hexrd run` placeholder")
	}
	s, sealed, err := v.sealNewValue(callOf(ctx), req.GetPath(), req.GetScope(), secret, proto.Size(req))
	if err != nil {
		return nil, err
	}
	r, _, err := v.replica.decide(ctx, &fsmpb.Access{Op: &fsmpb.Access_SetClientSecret{SetClientSecret: &fsmpb.SetClientSecret{
		Path: string(s.path), Scope: s.scope.String(), Sealed: sealed, Size: uint64(secret.Len()),
	}}})
	if err != nil {
		return nil, err
	}
	w := r.GetWritten()
	return &hexrv1.SetClientSecretResponse{Path: w.GetPath(), Scope: w.GetScope(), Binding: bindingInfo(w.GetBinding())}, nil
}

// withClientSecret inserts the client secret that the log released beside a grant, if any. The node does this, so that it works
// with brokers of every version.
func (v *vaultService) withClientSecret(agent *call, grant []byte, released *fsmpb.Secret) ([]byte, error) {
	if released == nil {
		return grant, nil
	}
	defer clear(grant)
	secret, err := v.values.open(agent, released)
	if err != nil {
		return nil, err
	}
	defer clear(secret.GetValue())
	return credential.WithClientSecret(grant, string(secret.GetValue()))
}
