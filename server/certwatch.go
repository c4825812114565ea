package server

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/issuetime"
)

const (
	// minWatchedLife leaves out certificates that software renews, which also expire whenever their workload stops.
	minWatchedLife = 7 * 24 * time.Hour
	// maxWatched applies to agents and to the others separately, so that thousands of agents can't hide a node's certificate.
	maxWatched = 256
	// keepExpired is how long the warning lasts if nobody renews the certificate or blocks its holder.
	keepExpired = 90 * 24 * time.Hour
)

// certWatch remembers when the long-lived certificates of nodes and callers expire. It lives in memory. Members
// exchange what they know with their status, so a renewal that one node has seen clears the warning on all, and a node that restarts
// learns the rest again. The zero value is ready to use.
type certWatch struct {
	mu     sync.Mutex
	latest map[string]*clusterpb.Validity // by SPIFFE ID: the certificate that expires last
	agents map[string]bool                // the IDs in latest that count as agents
}

// note records a verified certificate.
func (w *certWatch) note(st *fsm.State, id string, notBefore, notAfter time.Time) {
	if notAfter.Sub(notBefore) < minWatchedLife || !isWatched(st, id, notBefore) {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.latest == nil {
		w.latest, w.agents = map[string]*clusterpb.Validity{}, map[string]bool{}
	}
	old, known := w.latest[id]
	replaces := notAfter.Unix() > old.GetNotAfter() || !isWatched(st, id, time.Unix(old.GetNotBefore(), 0))
	if replaces && (known || w.reserve(st, id)) {
		w.latest[id] = &clusterpb.Validity{NotBefore: notBefore.Unix(), NotAfter: notAfter.Unix()}
	}
}

// reserve reports whether there is room for another identity.
func (w *certWatch) reserve(st *fsm.State, id string) bool {
	if !isAgent(st, id) {
		return len(w.latest)-len(w.agents) < maxWatched
	}
	if len(w.agents) < maxWatched {
		w.agents[id] = true
	}
	return w.agents[id]
}

func isAgent(st *fsm.State, id string) bool {
	caller, _ := st.Caller(id)
	return caller.Class == fsm.ClassAgent
}

// merge records what another member knows.
func (w *certWatch) merge(st *fsm.State, known map[string]*clusterpb.Validity) {
	for id, v := range known {
		w.note(st, id, time.Unix(v.GetNotBefore(), 0), time.Unix(v.GetNotAfter(), 0))
	}
}

// isWatched leaves out what an operator has retired or revoked.
func isWatched(st *fsm.State, id string, notBefore time.Time) bool {
	caller, err := st.Caller(id)
	return err == nil && !st.Blocks(caller) && !st.Revoked(caller, issuetime.Latest(notBefore)) &&
		(caller.Class != fsm.ClassNode || st.IsMember(caller.Name))
}

// known returns the certificates that are still watched, and forgets the others.
func (w *certWatch) known(st *fsm.State) map[string]*clusterpb.Validity {
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.latest, func(id string, v *clusterpb.Validity) bool {
		return v.GetNotAfter() < time.Now().Add(-keepExpired).Unix() || st.TrustDomain != "" && !isWatched(st, id, time.Unix(v.GetNotBefore(), 0))
	})
	maps.DeleteFunc(w.agents, func(id string, _ bool) bool { return w.latest[id] == nil })
	return maps.Collect(maps.All(w.latest)) // never nil
}

// alerting counts the expiring certificates that are worth an alert. An agent's is not: the agent may be gone for good, or still use
// a connection from before its renewal.
func alerting(st *fsm.State, known map[string]*clusterpb.Validity) int {
	return len(slices.DeleteFunc(expiring(known), func(c *hexrv1.ExpiringCertificate) bool { return isAgent(st, c.GetSpiffeId()) }))
}

// expiring returns the certificates that are due for renewal, the earliest first.
func expiring(known map[string]*clusterpb.Validity) (due []*hexrv1.ExpiringCertificate) {
	for id, v := range known {
		if end := time.Unix(v.GetNotAfter(), 0); time.Now().After(issuetime.RenewBy(time.Unix(v.GetNotBefore(), 0), end)) {
			due = append(due, &hexrv1.ExpiringCertificate{SpiffeId: id, ExpiresAt: timestamppb.New(end)})
		}
	}
	slices.SortFunc(due, func(a, b *hexrv1.ExpiringCertificate) int {
		return cmp.Or(cmp.Compare(a.GetExpiresAt().GetSeconds(), b.GetExpiresAt().GetSeconds()), cmp.Compare(a.GetSpiffeId(), b.GetSpiffeId()))
	})
	return due
}

// noteCertificate records a verified certificate, also that of the operator who initializes the cluster.
func (i *nodeIdentity) noteCertificate(id string, notBefore, notAfter time.Time) {
	if store := i.store.Load(); store != nil && store.State().TrustDomain != "" {
		i.certs.note(store.State(), id, notBefore, notAfter)
	} else {
		i.certs.note(&fsm.State{TrustDomain: i.td.Name()}, id, notBefore, notAfter)
	}
}

// certificates returns the ones that this node knows. It adds its own, since a renewal causes no new handshake.
func (s *status) certificates() map[string]*clusterpb.Validity {
	st := s.node.Store().State()
	known, id := s.certs.known(st), fsm.NodeSPIFFEID(st.TrustDomain, s.nodeID)
	if life := s.svid.life(); life != nil && life.end.Sub(life.begin) >= minWatchedLife && isWatched(st, id, life.begin) {
		known[id] = &clusterpb.Validity{NotBefore: life.begin.Unix(), NotAfter: life.end.Unix()}
	}
	return known
}
