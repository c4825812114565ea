package client

import (
	"context"
	"slices"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// probeAfter is how long a node may answer nothing while calls are pending. Then the client asks
// it for WhoAmI, and looks for another if that isn't answered within probeAfter either. A node
// without a quorum may take longer for a call, but it answers WhoAmI.
const probeAfter = time.Second

func whoAmI() *hexrv1.Call { return &hexrv1.Call{Method: hexrv1.Vault_WhoAmI_FullMethodName} }

// checkAlive runs while calls are pending. It notices a node that hangs or is cut off.
func (s *session) checkAlive() {
	switch ask, late := s.nextProbe(); {
	case late:
		s.replace()
	case ask != nil:
		_ = s.conn.Write(ask) // an error ends the session
	}
}

// nextProbe returns the call that checkAlive is to send, if it is time for one, and whether the last one is late.
func (s *session) nextProbe() (ask *hexrv1.Call, late bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	silent := time.Since(s.lastHeard)
	switch {
	case s.err != nil || len(s.pending) == 0:
		s.probe = nil
	case silent < probeAfter:
		s.probe.Reset(probeAfter - silent)
	case s.probed:
		s.probe.Reset(probeAfter)
		late = true
	default:
		s.probed = true
		s.probe.Reset(probeAfter)
		ask = whoAmI()
		s.add(ask, newPendingCall(ask))
	}
	return ask, late
}

// checkGRPC replaces a link, unless WhoAmI gets some reaction in time. It must ask on that very connection: behind a load
// balancer, any other may lead to another node.
func (l *link) checkGRPC() {
	if l.probing.Swap(true) {
		return
	}
	defer l.probing.Store(false)
	l.heard.Store(false)
	ctx, cancel := context.WithCancel(l.ctx)
	defer cancel()
	defer time.AfterFunc(probeAfter, func() {
		defer cancel()
		if !l.heard.Load() {
			l.replace(l)
		}
	}).Stop()
	_, _ = hexrv1.NewVaultClient(l.channel).WhoAmI(ctx, &hexrv1.WhoAmIRequest{})
}

// replace looks for another connection while a link stays silent. The link may only be slow, so it keeps its calls until that
// connection is ready, or for as long as an attempt may take. Then it closes, and they are retried.
func (c *Client) replace(old *link) {
	silent, stop := context.WithTimeout(old.ctx, attemptLimit)
	defer stop()
	if !old.late.CompareAndSwap(nil, &stop) {
		return
	}
	isReady := func(n *node) bool { return n.responsiveLink(old.protocol) != nil }
	for silent.Err() == nil && c.ctx.Err() == nil && !slices.ContainsFunc(c.members.all(), isReady) {
		_, _ = c.connect(silent, c.members.other(old.node), old.protocol, connectWait)
	}
	if old.late.Load() == &stop {
		_ = old.Close()
	} else if r := c.connectors[old.protocol].running(); r != nil {
		r.cancel() // otherwise each slow answer would cost the busy nodes a handshake
	}
}
