package api

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm"
)

// requestID returns the id that the caller gave, or a new one.
func requestID(given []byte) (id [16]byte, err error) {
	switch len(given) {
	case 0:
		rand.Read(id[:])
		return id, nil
	case len(id):
		return [16]byte(given), nil
	}
	return id, invalid("request_id must be 16 bytes")
}

// This does not compile if clients retry for longer than the log remembers request ids.
const _ = uint64(fsm.RetryWindow - hexrv1.RetryFor)

// requestDigest returns a digest of a change, with which the log notices when a request id is used for
// another change. It is keyed, so that the log doesn't show which values are equal. Messages without a
// request id have none.
func requestDigest(r *replica, method string, req proto.Message) ([]byte, error) {
	if _, ok := req.(interface{ GetRequestId() []byte }); !ok {
		return nil, nil
	}
	m := req.ProtoReflect()
	m.Clear(m.Descriptor().Fields().ByName("request_id")) // over HTTP it is not in there
	content, err := proto.MarshalOptions{Deterministic: true}.Marshal(req)
	if err != nil {
		return nil, errInternal
	}
	sum := sha256.Sum256(content)
	clear(content) // it may hold a value
	digest := r.Keys().Opaque("request digest", method, string(sum[:]))
	return digest[:], nil
}

// requestIDIn returns the request id in the message of a change.
func requestIDIn(req proto.Message) []byte {
	if r, ok := req.(interface{ GetRequestId() []byte }); ok {
		return r.GetRequestId()
	}
	return nil
}

const maxIdempotencyKey = 255

// idempotencyKey reads a request id from its HTTP header. 32 hexadecimal digits, also as a UUID, are the
// id itself. Anything else up to 255 bytes is hashed.
func idempotencyKey(header string) ([]byte, error) {
	if header == "" {
		return nil, nil
	}
	if len(header) > maxIdempotencyKey {
		return nil, invalid("Idempotency-Key is longer than 255 bytes")
	}
	if id, err := hex.DecodeString(strings.ReplaceAll(header, "-", "")); err == nil && len(id) == 16 {
		return id, nil
	}
	sum := sha256.Sum256([]byte("idempotency-key " + header))
	return sum[:16], nil
}

// traceID reads the trace id from a W3C traceparent header.
func traceID(parent string) []byte {
	parts := strings.Split(parent, "-")
	if len(parts) < 4 || len(parts[1]) != 32 {
		return nil
	}
	id, err := hex.DecodeString(parts[1])
	if err != nil {
		return nil
	}
	return id
}
