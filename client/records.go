package client

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"
)

// records is what the client knows about the DNS records of one address. A name may have one for each node, as a headless service
// of Kubernetes has.
type records struct {
	mu     sync.Mutex
	lookup error            // why the last lookup failed
	states map[string]error // by ip:port: why its latest attempt has not connected; nil if it has, or if there was none
	last   string           // the record of the last connection

	silentSince time.Time // of the first attempt after something last listened
}

// update takes the result of a lookup, and returns the records in the order to try them. That is random, so that a fleet spreads.
// The record of the last connection comes last, since its node may be gone.
func (r *records) update(found []string, err error) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	states := map[string]error{}
	for _, record := range found {
		states[record] = r.states[record]
	}
	r.lookup, r.states = err, states
	found = shuffled(found)
	if i := slices.Index(found, r.last); i >= 0 {
		found = append(slices.Delete(found, i, i+1), r.last)
	}
	return found
}

// note records how far an attempt has got. With nil, it has connected.
func (r *records) note(record string, state error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.states[record] = state
	if state == nil {
		r.last = record
	}
	if state == nil || errors.Is(state, errMayListen) {
		r.silentSince = time.Time{}
	} else if r.silentSince.IsZero() {
		r.silentSince = time.Now()
	}
}

// hasAccepted reports whether the record's latest attempt has got as far as the TLS handshake.
func (r *records) hasAccepted(record string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.states[record] == nil || errors.Is(r.states[record], errMayListen)
}

// fellSilentAfter reports whether attempts began to go unanswered after t, and for longer than a connection needs.
func (r *records) fellSilentAfter(t time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.silentSince.After(t) && time.Since(r.silentSince) >= connectWait
}

// why says why the address has given no connection. A name is only down if all of its records are.
func (r *records) why() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	why := cmp.Or(r.lookup, errSlowLookup)
	for _, record := range slices.Sorted(maps.Keys(r.states)) {
		if why = cmp.Or(r.states[record], errSlowHandshake); errors.Is(why, errMayListen) {
			break
		}
	}
	return why
}

// mayListen reports whether a node or a load balancer may be running at the address.
func (r *records) mayListen() bool { return errors.Is(r.why(), errMayListen) }
