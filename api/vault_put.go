package api

import (
	"context"

	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/api/ratelimit"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/seal"
)

var canaries = map[string]fsmpb.Canary{"refuse": fsmpb.Canary_CANARY_REFUSE, "block": fsmpb.Canary_CANARY_BLOCK}

// Put seals the value, and puts the sealed bytes through the log.
func (v *vaultService) Put(ctx context.Context, req *hexrv1.PutRequest) (*hexrv1.PutResponse, error) {
	return v.put(ctx, req, false)
}

// put checks the expected version as Vault does if vaultCAS is set.
func (v *vaultService) put(ctx context.Context, req *hexrv1.PutRequest, vaultCAS bool) (*hexrv1.PutResponse, error) {
	c := callOf(ctx)
	defer clear(req.GetValue())
	defer clear(req.GetExchangeSecret())
	value, form, err := v.valueOfPut(c, req)
	if err != nil {
		return nil, err
	}
	s, sealed, err := v.sealNewValue(c, req.GetPath(), req.GetScope(), value, proto.Size(req))
	if err != nil {
		return nil, err
	}
	var rotation *int64 // nil keeps the schedule
	if req.GetRotation() != nil {
		rotation = proto.Int64(int64(req.GetRotation().AsDuration()))
	}
	binding, err := parseBinding(req.GetBinding())
	if err != nil {
		return nil, err
	}
	role, err := parseRole(req)
	if err != nil {
		return nil, err
	}
	if req.GetRequest() != 0 {
		c.permit.Charge(requestCost)
	}
	r, _, err := v.replica.decide(ctx, &fsmpb.Access{
		Op: &fsmpb.Access_Put{Put: &fsmpb.Put{
			Path: string(s.path), Scope: s.scope.String(), Sealed: sealed, Size: uint64(value.Len()),
			ExpectedVersion: req.ExpectedVersion, VaultCas: vaultCAS, Labels: req.GetMetadata(), Rotation: rotation,
			Binding: binding, Role: role, Unsendable: role == nil && !sendable(value), Canary: canaries[req.GetCanary()],
			Ttl: int64(req.GetExpiresIn().AsDuration()), Request: req.GetRequest(), Form: form, KeepLabels: req.GetKeepMetadata(),
		}},
	})
	if err != nil {
		return nil, err
	}
	w := r.GetWritten()
	return &hexrv1.PutResponse{
		Path: w.GetPath(), Version: w.GetVersion(), Scope: w.GetScope(), Replayed: replayed(r), CreatedAt: timestamp(w.GetTime()),
		Binding: bindingInfo(w.GetBinding()), Metadata: w.GetLabels(),
	}, nil
}

// sealNewValue seals a value for the secret that path and scope name. A large request counts as several accesses in flight.
func (v *vaultService) sealNewValue(c *call, path, scope string, value seal.Plaintext, requestBytes int) (secretToWrite, []byte, error) {
	s, err := parseSecretToWrite(c, path, scope)
	if err == nil {
		err = v.values.checkSize(value)
	}
	if err != nil {
		return s, nil, err
	}
	if err := c.permit.Grow(1+requestBytes/ratelimit.BytesPerAccess, v.replica.limits()); err != nil {
		return s, nil, err
	}
	sealed, err := v.values.seal(c, s, value)
	return s, sealed, err
}
