package api

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"github.com/spiffe/go-spiffe/v2/svid/jwtsvid"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/api/internal/vaultapi"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/refusal"
)

var errVaultRoutesOff = refusal.New(codes.FailedPrecondition, "VAULT_API_OFF",
	"the Vault-compatible API is disabled in this cluster: ask an operator to run `hexrd settings set vault_api true`")

// isForVault reports whether to answer as Vault does. A native route wins over an alias, unless the request has Vault's headers.
func (t *httpTransport) isForVault(r *http.Request) bool {
	if vaultapi.Owns(r) || vaultapi.FromVaultClient(r) {
		return true
	}
	if _, err := findRoute(http.Header{}, r); !errors.Is(err, errUnknownMethod) {
		return false
	}
	_, err := jwtsvid.ParseInsecure(vaultapi.TokenOf(r), []string{vaultAudience}) // only to choose the error's format
	return err == nil || vaultapi.NamesAlias(r, t.calls.replica.state())
}

// vaultExchange is one request to the Vault-compatible routes. It implements vaultapi.Node.
type vaultExchange struct {
	t       *httpTransport
	peer    Peer
	md      metadata
	method  string // for the limits and the metrics, once the caller is known
	invoked bool
	last    *call // or nil
}

func (t *httpTransport) serveVault(w http.ResponseWriter, r *http.Request) {
	x := &vaultExchange{t: t, md: metadata{traceParent: r.Header.Get("Traceparent")}}
	err := x.serve(w, r)
	if err == nil {
		return
	}
	if !x.invoked { // the dispatcher counts the others
		t.calls.metrics.answered(cmp.Or(x.method, httpMetric), err, 0)
	}
	writeVaultError(w, err)
}

func writeVaultError(w http.ResponseWriter, err error) {
	f := refusalOf(err)
	setRetryAfter(w, f)
	status, body := vaultapi.Failure(f, httpStatus(f))
	writeJSON(w, status, body)
}

// serve writes the answer, unless it returns an error.
func (x *vaultExchange) serve(w http.ResponseWriter, r *http.Request) (err error) {
	replica := x.t.calls.replica
	if !replica.settings().GetVaultApi() {
		closeAfterAnswer(w)
		return replica.refuseIdentity(errVaultRoutesOff)
	}
	if status, body := vaultapi.Status(r, replica.ready); body != nil {
		closeAfterAnswer(w)
		writeJSON(w, status, body)
		return nil
	}
	if x.peer, err = x.authenticate(r); err != nil {
		closeAfterAnswer(w)
		return replica.refuseIdentity(err)
	}
	x.method = hexrv1.Vault_Get_FullMethodName // the route is not known before the request is parsed
	if r.Method == http.MethodPut || r.Method == http.MethodPost || r.Method == http.MethodPatch {
		x.method = hexrv1.Vault_Put_FullMethodName
	}
	if x.md.permit, err = x.t.begin(w, r, x.peer, x.method); err != nil {
		return err
	}
	defer x.md.permit.Release()
	req, err := readRequest(x.t, w, r, x.md.permit, func(body []byte) (*vaultapi.Request, error) { return vaultapi.Parse(x, r, body) })
	if err != nil {
		return err
	}
	switch status, answer, err := req.Serve(r.Context()); {
	case err != nil:
		return err
	case answer == nil:
		w.WriteHeader(status)
	case status != http.StatusOK: // it has no value
		writeJSON(w, status, answer)
	default:
		x.t.writeAnswer(w, x.md.permit, answer)
	}
	return nil
}

func (x *vaultExchange) Call(ctx context.Context, method string, req proto.Message) (proto.Message, error) {
	return x.invoke(ctx, method, req, x.t.calls.methods[method].handle.run)
}

func (x *vaultExchange) invoke(ctx context.Context, method string, req proto.Message,
	handler func(context.Context, proto.Message) (proto.Message, error),
) (resp proto.Message, err error) {
	if x.invoked { // the permit paid only for the first call
		x.md.permit.Charge(1)
	}
	x.invoked = true
	resp, x.last, err = x.t.calls.invoke(ctx, x.peer, method, x.md, req, handler)
	if x.peer.Kind == kindVaultToken && errors.Is(err, errExpired) {
		return nil, vaultapi.ErrToken
	}
	return resp, err
}

func (x *vaultExchange) Class() fsm.Class {
	caller, _ := x.State().Caller(x.peer.ID) // the dispatcher refuses an unknown identity
	return caller.Class
}

func (x *vaultExchange) State() *fsm.State { return x.t.calls.replica.state() }

func (x *vaultExchange) RequestID() string { return requestIDText(x.last) }
