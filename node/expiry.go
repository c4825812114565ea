package node

import (
	"context"
	"time"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/store"
)

const (
	expiryInterval = time.Second // how often a leader looks whether something has expired
	expiryLimit    = 400         // expired things of one entry
	expiryRest     = 3           // how many times longer it rests than an entry took: callers keep three quarters of the cluster
)

// expiry removes what has expired, such as deleted secrets, tokens and archived audit rows (retention.go), while this node leads.
// It also completes the index of scopes (scopeindex.go).
type expiry struct {
	cfg     Config
	members *members
	store   *store.Store
	do      func(context.Context, []*fsmpb.Access) ([]*fsmpb.Result, uint64, error)
}

func (e expiry) run(ctx context.Context) {
	for sleep.For(ctx, expiryInterval) {
		for e.removeSome(ctx) {
		}
	}
}

// access is one of this node's own.
func (e expiry) access() *fsmpb.Access {
	return &fsmpb.Access{Caller: fsm.NodeSPIFFEID(e.store.State().TrustDomain, e.cfg.ID), Svid: fsmpb.SVIDKind_SVID_KIND_NONE}
}

// removeSome puts one sweep through the log. It rests, and reports whether there is more.
func (e expiry) removeSome(ctx context.Context) (more bool) {
	if due := e.store.FirstDue(); !e.members.Leads() || due == 0 || due > e.cfg.Now().UnixNano() {
		return false
	}
	begin := time.Now()
	within, cancel := context.WithTimeout(ctx, rpcTimeout)
	defer cancel()
	a := e.access()
	a.Op = &fsmpb.Access_Sweep{Sweep: &fsmpb.Sweep{Limit: expiryLimit}}
	results, _, err := e.do(within, []*fsmpb.Access{a})
	if err != nil || !results[0].GetSwept().GetMore() {
		return false
	}
	return sleep.For(ctx, expiryRest*time.Since(begin))
}
