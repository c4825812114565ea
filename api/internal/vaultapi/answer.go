package vaultapi

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/hexrdev/hexrd/internal/refusal"
)

type object = map[string]any

// answer is Vault's envelope. Clients expect the empty fields, too.
type answer struct {
	RequestID     string   `json:"request_id"`
	LeaseID       string   `json:"lease_id"`
	Renewable     bool     `json:"renewable"`
	LeaseDuration int      `json:"lease_duration"`
	Data          any      `json:"data"`
	WrapInfo      any      `json:"wrap_info"`
	Warnings      []string `json:"warnings"`
	Auth          any      `json:"auth"`

	secret json.RawMessage // of a read: it replaces the null at data.data
	status int             // 0: 200
}

// encode inserts the secret afterwards. The put has validated it, and encoding/json would double the cost of a read by doing so again.
func (a *answer) encode() (json.RawMessage, error) {
	text, err := json.Marshal(a)
	if text = append(text, '\n'); err != nil || a.secret == nil {
		return text, err
	}
	const field = `{"data":`
	before, after, _ := bytes.Cut(text, []byte(field+"null"))
	return slices.Concat(before, []byte(field), a.secret, after), nil
}

// Serve makes the request's calls, and returns the status and the body to send. A 204 has no body.
func (r *Request) Serve(ctx context.Context) (status int, body json.RawMessage, err error) {
	a, err := r.handle(r, ctx)
	if a == nil || err != nil {
		return http.StatusNoContent, nil, err
	}
	a.RequestID = r.node.RequestID()
	body, err = a.encode()
	return cmp.Or(a.status, http.StatusOK), body, err
}

// ErrToken refuses a forged, expired or revoked token. Vault Agent logs in again when it sees this text.
var ErrToken = refusal.New(codes.Unauthenticated, "BAD_VAULT_TOKEN", "invalid token")

// The node's refusals that the routes branch on. errors.Is compares only their reasons.
var (
	errNotFound  = refusal.New(codes.NotFound, "NOT_FOUND", "not found")
	errDenied    = refusal.New(codes.PermissionDenied, "DENIED", "permission denied")
	errDestroyed = refusal.New(codes.FailedPrecondition, "DESTROYED", "destroyed")
	errConflict  = refusal.New(codes.Aborted, "VERSION_CONFLICT", "check-and-set parameter did not match the current version") // Spring matches this text
)

// Failure returns Vault's status and body for a refusal, given its status in the native API.
func Failure(f *refusal.Error, native int) (status int, body any) {
	status, messages := native, []string{f.Message}
	switch f.Code {
	case codes.NotFound:
		messages = []string{} // with a message, clients report an error instead of a missing secret
	case codes.Unauthenticated, codes.PermissionDenied:
		status, messages = http.StatusForbidden, []string{errDenied.Message, f.Message}
	case codes.Aborted, codes.FailedPrecondition:
		status = http.StatusBadRequest // clients retry a 412
	}
	if f.Reason == "OUTCOME_UNKNOWN" || f.Code == codes.DeadlineExceeded { // the native advice needs a request id
		status, messages = http.StatusServiceUnavailable, []string{"the request may or may not have been applied: retry it, with cas if it is a write"}
	}
	return status, object{"errors": messages}
}

const (
	healthPath = prefix + "sys/health"
	initPath   = prefix + "sys/init"
)

func isStatus(r *http.Request) bool {
	switch r.URL.Path {
	case healthPath, initPath, prefix + "sys/seal-status", prefix + "sys/leader":
		return r.Method == http.MethodGet || r.Method == http.MethodHead
	}
	return false
}

// Status answers the routes that need no identity. It returns a nil body for any other request.
func Status(r *http.Request, healthy func() (ok bool, why string)) (status int, body any) {
	if !isStatus(r) {
		return 0, nil
	}
	status = http.StatusOK
	switch r.URL.Path {
	case initPath:
		return status, object{"initialized": true}
	case healthPath:
		// The other codes that a probe can choose are for states that a node never reports.
		if status, _ = strconv.Atoi(cmp.Or(r.URL.Query().Get("activecode"), "200")); status < 200 || status > 599 {
			return http.StatusBadRequest, object{"errors": []string{"activecode must be a status from 200 to 599"}}
		}
		if ready, _ := healthy(); !ready {
			status = http.StatusServiceUnavailable
		}
	}
	// Clients choose features by the version. Every node serves requests, so they must not look for an active one.
	return status, object{"initialized": true, "sealed": false, "standby": false, "version": "1.15.0", "ha_enabled": false}
}

// timeText formats a time as Vault does: an unset one is empty.
func timeText(t *timestamppb.Timestamp) string {
	if t == nil {
		return ""
	}
	return t.AsTime().Format(time.RFC3339Nano)
}
