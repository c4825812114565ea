package api

import (
	"context"
	"errors"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/overload"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// gateFor returns the gate that a call must pass when its header arrives, or nil.
//
// An overloaded node sheds only calls that would go through the log. The others are cheap, and tell callers how the node is.
// A broker's call for an agent passes the gate in admitAgent instead, once its token has proved who that agent is. A shared broker
// is never idle, so its quiet agents would otherwise be shed with its busy ones.
func (d *dispatcher) gateFor(peer Peer, method string) *overload.Gate {
	if m := d.methods[method]; m == nil || m.audited == 0 {
		return nil
	}
	if method == hexrv1.Vault_Use_FullMethodName || method == hexrv1.Vault_RenewBegin_FullMethodName {
		if c, _ := d.replica.state().Caller(peer.ID); c.Class == fsm.ClassBroker {
			return nil
		}
	}
	return d.gate
}

// recordOutcome tells the gate whether the log has served a call, or its caller must send it again. A call that was refused before
// the log is neither, since that says nothing about the node's load.
func recordOutcome(ctx context.Context, c *call, err error) {
	mustRetry := err != nil && !refusalOf(err).Final()
	if isLost := mustRetry || ctx.Err() != nil; isLost || c.decided != 0 {
		c.permit.RecordOutcome(!isLost)
	}
}

// errShedUpTo010 is overload.ErrShed for the SDKs, commands and brokers up to 0.10.0. They wait and retry after TOO_MANY_IN_FLIGHT,
// but give up after a reason that they don't know. Such a caller gets the first of the two errors.
var errShedUpTo010 = errors.Join(refusal.New(overload.ErrShed.Code, "TOO_MANY_IN_FLIGHT", overload.ErrShed.Message), overload.ErrShed)

// shedError returns the refusal that the peer's client understands.
func shedError(peer Peer) error {
	if peer.isUpTo010() {
		return errShedUpTo010
	}
	return overload.ErrShed
}

// isUpTo010 reports whether the peer has the user agent of an SDK, a command or a broker up to 0.10.0.
func (p Peer) isUpTo010() bool {
	return p.UserAgent == unnamedSession || strings.HasPrefix(p.UserAgent, "grpc-go/") || strings.HasPrefix(p.UserAgent, "hexrd-python/")
}
