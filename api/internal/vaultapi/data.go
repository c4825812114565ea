package vaultapi

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/timestamppb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/kvdata"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// patchAttempts bounds the retries of a patch that other writes overtake.
const patchAttempts = 10

var (
	errNoData     = refusal.Invalid("no data provided: data must be a JSON object")
	errCASDeleted = errConflict.With(errConflict.Message + ": cas must be 0 after `hexrd delete`, and after any delete or destroy below feature level 4. " +
		"A write destroys the versions of such a deleted secret, so undelete first to keep them")
	errUnpatchable = refusal.Invalid("the stored object has duplicate keys, invalid Unicode or more than 100 levels, so it cannot be patched: write all of it")
	errContended   = refusal.New(codes.Unavailable, "CONTENDED", "other writes kept changing the secret, and the patch was not applied: retry it")
)

type versionMetadata struct {
	versionState
	Version uint64            `json:"version"`
	Labels  map[string]string `json:"custom_metadata"`
}

func liveVersion(version uint64, created *timestamppb.Timestamp, labels map[string]string) versionMetadata {
	return versionMetadata{versionState{Created: timeText(created)}, version, labels}
}

func unreadableVersion(v *hexrv1.SecretInfo) versionMetadata {
	return versionMetadata{stateOf(v), v.GetVersion(), v.GetMetadata()}
}

func (r *Request) read(ctx context.Context) (*answer, error) {
	data, got, err := r.get(ctx, r.query.version)
	if v := r.node.Unreadable(); v != nil {
		return &answer{status: http.StatusNotFound, Data: object{"data": nil, "metadata": unreadableVersion(v)}}, nil
	}
	return &answer{secret: data, Data: object{"data": nil, "metadata": liveVersion(got.GetVersion(), got.GetCreatedAt(), got.GetMetadata())}}, err
}

func (r *Request) get(ctx context.Context, version uint64) (json.RawMessage, *hexrv1.GetResponse, error) {
	if !possible(r.path) {
		return nil, nil, errNotFound
	}
	got, err := call[*hexrv1.GetResponse](ctx, r.node, hexrv1.Vault_Get_FullMethodName,
		&hexrv1.GetRequest{Path: r.path, Scope: r.mount.scope, Version: version})
	if err != nil {
		return nil, nil, err
	}
	data, err := kvdata.JSON(got.GetValue(), got.GetObject())
	return data, got, err
}

// possible reports whether a secret could have this path. Clients probe names such as "app,prod", and continue only after a 404.
func possible(path string) bool {
	_, err := fsm.ParsePath(path)
	return err == nil
}

func (r *Request) write(ctx context.Context) (*answer, error) {
	if r.body.data == nil {
		return nil, errNoData
	}
	cas := (*uint64)(r.body.Options.CAS)
	written, err := r.put(ctx, r.node.Write, r.mount.scope, r.body.data, cas)
	if !errors.Is(err, errConflict) {
		return written, err
	}
	if cas != nil && *cas != 0 {
		if info, _ := r.describe(ctx); info.GetVersion() == *cas && (info.GetDeletedAt() != nil || info.GetDestroyed()) {
			return nil, errCASDeleted
		}
	}
	return nil, errConflict
}

// putter is Node.Write, or putIfLive.
type putter func(context.Context, *hexrv1.PutRequest) (*hexrv1.PutResponse, error)

// putIfLive is the native put, whose check-and-set fails if the expected version was deleted meanwhile.
func (r *Request) putIfLive(ctx context.Context, req *hexrv1.PutRequest) (*hexrv1.PutResponse, error) {
	return call[*hexrv1.PutResponse](ctx, r.node, hexrv1.Vault_Put_FullMethodName, req)
}

func (r *Request) put(ctx context.Context, send putter, scope string, data kvdata.Object, cas *uint64) (*answer, error) {
	value, isObject, err := data.Value()
	if err != nil {
		return nil, err
	}
	put, err := send(ctx, &hexrv1.PutRequest{Path: r.path, Scope: scope, Value: value, Object: isObject, ExpectedVersion: cas, KeepMetadata: true})
	return &answer{Data: liveVersion(put.GetVersion(), put.GetCreatedAt(), put.GetMetadata())}, err
}

// patch writes to the scope that it read from, so it never copies a secret to other readers.
func (r *Request) patch(ctx context.Context) (*answer, error) {
	if r.body.data == nil {
		return nil, errNoData
	}
	for range patchAttempts {
		data, got, err := r.get(ctx, 0)
		switch cas, v := r.body.Options.CAS, r.node.Unreadable(); {
		case err != nil && v == nil:
			return nil, err
		case cas != nil && uint64(*cas) != cmp.Or(got.GetVersion(), v.GetVersion()):
			return nil, errConflict
		case v != nil:
			return &answer{status: http.StatusNotFound, Data: unreadableVersion(v)}, nil
		}
		if data, err = kvdata.Normalize(data); err != nil { // a native put stores an object as it is
			return nil, errUnpatchable
		}
		merged, err := kvdata.Object(data).Merge(r.body.data)
		if err != nil {
			return nil, err
		}
		if written, err := r.put(ctx, r.putIfLive, got.GetScope(), merged, &got.Version); !errors.Is(err, errConflict) {
			return written, err
		}
	}
	return nil, errContended
}
