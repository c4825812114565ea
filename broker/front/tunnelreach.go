package front

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/broker/internal/relay"
	"github.com/hexrdev/hexrd/broker/outbound"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/egress"
	"github.com/hexrdev/hexrd/internal/shell"
)

var (
	errNotReached = &client.Error{Code: codes.PermissionDenied, Reason: "OTHER_HOST",
		Message: "the sandbox allows only requests with a placeholder, to the host of its key: to allow this one, the user can run `hexrd project allow --reach HOST[:PORT]` outside"}
	errReachPrivate = &client.Error{Code: codes.PermissionDenied, Reason: "PRIVATE_ADDRESS",
		Message: "the host resolves to a private address: allow its network with HEXRD_PRIVATE=CIDR before `hexrd run`"}
)

// denies reports whether requests to a service need a placeholder.
func (t *Tunnels) denies(to string) bool {
	return t.mode == modeDeny || t.mode == modeSandbox && (t.Reaches == nil || !t.Reaches(to))
}

// refuse answers a request that is denied.
func (t *Tunnels) refuse(w http.ResponseWriter, r *http.Request, to string) {
	if t.mode != modeSandbox {
		t.failures.refuse(r.Context(), w, to, errOtherHost)
		return
	}
	t.refused(to)
	e := *errNotReached
	if shell.Word(to) == to && wire.HostAndPort.MatchString(to) {
		e.Message = strings.Replace(e.Message, "HOST[:PORT]", to, 1)
	}
	if r.Method != http.MethodConnect {
		wire.WriteError(w, &e)
		return
	}
	// Clients show at most the status line of a failed CONNECT, and net/http cannot set its text.
	body, _ := json.Marshal(wire.ErrorBody(&e))
	head := fmt.Sprintf("403 Forbidden: %s\r\n%s: %s\r\nContent-Type: application/json\r\nContent-Length: %d\r\nConnection: close",
		e.Message, wire.ErrorHeader, e.Reason, len(body))
	if conn := relay.Hijack(w, head); conn != nil {
		_, _ = conn.Write(body)
		_ = conn.Close()
	}
}

// fail answers a request without a placeholder that did not reach its service. It reports only what might have worked without hexrd.
func (t *Tunnels) fail(ctx context.Context, w http.ResponseWriter, to string, err error) {
	if why, ok := errors.AsType[egress.Error](err); ok {
		if t.ProxyFailed != nil {
			t.ProxyFailed(why)
		}
		t.failures.refuse(ctx, w, to, wire.Unavailable("OTHER_HOST", why.Error()))
		return
	}
	if errors.Is(err, outbound.ErrHostLoopback) {
		t.failures.refuse(ctx, w, to, outbound.ErrHostLoopback)
		return
	}
	if errors.As(err, new(*tls.CertificateVerificationError)) {
		t.failures.refuse(ctx, w, to, wire.Unavailable("OTHER_HOST", outbound.ExplainCertificate(err, "export HEXRD_UPSTREAM_CA=FILE before `hexrd run`")))
		return
	}
	if t.mode != modeSandbox || !errors.Is(err, outbound.ErrPrivate) {
		wire.WriteError(w, errOtherDown)
		return
	}
	t.refused(to)
	wire.WriteError(w, errReachPrivate)
}
