package api

import (
	"crypto/subtle"
	"errors"
	"log/slog"
	"strconv"

	"google.golang.org/grpc/codes"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/seal"
)

// values seals the values that callers write and opens those that they read. Only the node that was
// asked ever does that.
type values struct {
	replica *replica
	log     *slog.Logger
}

// checkSize refuses a value that is larger than the cluster's limit. The log decides by the same limit.
func (v values) checkSize(value seal.Plaintext) error {
	if limit := v.replica.settings().GetValueMaxBytes(); uint64(value.Len()) > limit {
		return refusal.New(codes.InvalidArgument, "VALUE_TOO_LARGE",
			"the value is larger than the cluster's limit of "+strconv.FormatUint(limit, 10)+
				" bytes: split it, or ask an operator to raise the limit with `hexrd settings set value_max_bytes`")
	}
	return nil
}

// seal binds the value to its secret and to the request that writes it. It opens as no other.
func (v values) seal(c *call, s secretToWrite, value seal.Plaintext) ([]byte, error) {
	keys := v.replica.Keys()
	record := fsm.RecordKey(keys, s.scope, s.path)
	return keys.SealValue(seal.ValueContext{Cluster: keys.ClusterID(), Record: record[:], RequestID: c.requestID}, value)
}

// open opens a value that the log has granted. First it checks once more that the caller may read the scope.
func (v values) open(c *call, secret *fsmpb.Secret) (*hexrv1.GetResponse, error) {
	scope, err := fsm.ParseScope(c.caller, secret.GetScope())
	if err != nil || !fsm.MayRead(c.caller, scope) {
		return nil, errDenied
	}
	value, err := v.decrypt(c, scope, secret)
	if err != nil {
		return nil, err
	}
	return &hexrv1.GetResponse{
		Path: secret.GetPath(), Value: value.Reveal(), Version: secret.GetVersion(), Scope: secret.GetScope(),
		Metadata: secret.GetLabels(), CreatedAt: timestamp(secret.GetCreatedAt()), Object: secret.GetObject(),
	}, nil
}

// decrypt first checks that the caller's identity still holds, and that these are the bytes that the log decided on.
func (v values) decrypt(c *call, scope fsm.Scope, secret *fsmpb.Secret) (none seal.Plaintext, _ error) {
	if err := v.replica.checkCaller(c); err != nil {
		return none, err
	}
	if len(secret.GetSealed()) == 0 { // the entry released too much
		return none, errNotSent
	}
	digest := seal.Digest(secret.GetSealed())
	if subtle.ConstantTimeCompare(digest[:], secret.GetDigest()) != 1 || len(secret.GetRequestId()) != 16 {
		v.log.Error("stored value does not match its digest; check the leader's disk")
		return none, errCorrupt
	}
	keys := v.replica.Keys()
	record := fsm.RecordKey(keys, scope, fsm.Path(secret.GetPath()))
	value, err := keys.OpenValue(seal.ValueContext{
		Cluster: keys.ClusterID(), Record: record[:], RequestID: [16]byte(secret.GetRequestId()),
	}, secret.GetSealed())
	if errors.Is(err, seal.ErrNoKey) {
		v.log.Error("stored value is encrypted with a key that this node lacks; fetching it from peers")
		return none, errNoKey
	}
	if err != nil {
		v.log.Error("stored value cannot be decrypted; check the leader's disk and this node's keyring")
		return none, errCorrupt
	}
	return value, nil
}
