package broker

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strings"

	"google.golang.org/grpc/codes"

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

// dialFromSandbox connects to a service that the user has allowed. A name must resolve to an address that u allows.
func (u Upstream) dialFromSandbox(ctx context.Context, network, to string) (net.Conn, error) {
	if _, err := netip.ParseAddrPort(to); err == nil { // the user named this very address
		return u.anywhere().dial(ctx, network, to)
	}
	return u.dial(ctx, network, to)
}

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
	if shell.Word(to) == to && hostAndPort.MatchString(to) {
		e.Message = strings.Replace(e.Message, "HOST[:PORT]", to, 1)
	}
	if r.Method != http.MethodConnect {
		writeError(w, &e)
		return
	}
	// Clients show at most the status line of a failed CONNECT, and net/http cannot set its text.
	body, _ := json.Marshal(errorBody(&e))
	head := fmt.Sprintf("403 Forbidden: %s\r\n%s: %s\r\nContent-Type: application/json\r\nContent-Length: %d\r\nConnection: close",
		e.Message, errorHeader, e.Reason, len(body))
	if conn := accept(w, head); conn != nil {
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
		t.failures.refuse(ctx, w, to, unavailable("OTHER_HOST", why.Error()))
		return
	}
	if errors.Is(err, errHostLoopback) {
		t.failures.refuse(ctx, w, to, errHostLoopback)
		return
	}
	if errors.As(err, new(*tls.CertificateVerificationError)) {
		t.failures.refuse(ctx, w, to, unavailable("OTHER_HOST", explainCertificate(err, "export HEXRD_UPSTREAM_CA=FILE before `hexrd run`")))
		return
	}
	if t.mode != modeSandbox || !errors.Is(err, errPrivate) {
		writeError(w, errOtherDown)
		return
	}
	t.refused(to)
	writeError(w, errReachPrivate)
}
