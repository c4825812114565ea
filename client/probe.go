package client

import (
	"context"
	"errors"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// probeAfter is how long a node may answer nothing while calls are pending. Then the client asks
// it for WhoAmI, and leaves it if that isn't answered within probeAfter either. A node without a
// quorum may take longer for a call, but it answers WhoAmI.
const probeAfter = time.Second

func whoAmI() *hexrv1.Call { return &hexrv1.Call{Method: hexrv1.Vault_WhoAmI_FullMethodName} }

// checkAlive runs while calls are pending. It closes the connection to a node that hangs or is
// cut off, so that the client makes these calls at another node.
func (s *session) checkAlive() {
	if ask := s.nextProbe(); ask != nil {
		_ = s.conn.Write(ask) // an error ends the session
	}
}

// nextProbe returns the call that checkAlive is to send, if it is time for one.
func (s *session) nextProbe() *hexrv1.Call {
	s.mu.Lock()
	defer s.mu.Unlock()
	silent := time.Since(s.lastHeard)
	switch {
	case s.err != nil || len(s.pending) == 0:
		s.probe = nil
	case silent < probeAfter:
		s.probe.Reset(probeAfter - silent)
	case s.probed:
		_ = s.conn.Close()
	default:
		s.probed = true
		s.probe.Reset(probeAfter)
		ask := whoAmI()
		s.add(ask, newPendingCall(ask))
		return ask
	}
	return nil
}

var errHangs = status.Error(codes.Unavailable, "the node is unresponsive")

// callOverGRPC makes a gRPC call. gRPC's own pings are at least ten seconds apart, so if the call
// takes long, the client probes the node in its session.
func (n *node) callOverGRPC(ctx context.Context, method string, req, reply any, opts ...grpc.CallOption) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	probe := time.AfterFunc(probeAfter, func() {
		if n.hangs(ctx) {
			cancel(errHangs)
		}
	})
	defer probe.Stop()
	var to peer.Peer
	err := n.ClientConn.Invoke(ctx, method, req, reply, append(opts, grpc.Peer(&to))...)
	switch {
	case err != nil && errors.Is(context.Cause(ctx), errHangs):
		return errHangs
	case status.Code(err) == codes.Unavailable && to.Addr == nil: // the call was never sent
		if why := n.noGRPC.Load(); why != nil {
			return *why
		}
		return asUnreachable(err)
	}
	return err
}

// hangs reports whether the node doesn't even answer WhoAmI. A refusal is an answer.
func (n *node) hangs(ctx context.Context) bool {
	s := n.openSession()
	if s == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, probeAfter)
	defer cancel()
	_, err := s.call(ctx, whoAmI())
	var refusal *Error
	return err != nil && !errors.Is(err, errUseGRPC) && !errors.As(err, &refusal)
}
