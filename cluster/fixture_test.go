package cluster

import (
	"crypto/ed25519"
	"testing"
	"time"
)

// notMoved locates each node at its address.
func notMoved(_, addr string) string { return addr }

// introduced is a node of a cluster with a new disk.
func introduced(id [16]byte) Introduction {
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		panic(err)
	}
	return Introduction{Epoch: func() Epoch { return Epoch{Cluster: id} }, AuditKey: func() ed25519.PrivateKey { return key }}
}

// patience bounds what takes a moment, and on a busy machine some more.
const patience = time.Minute

// until waits for a condition.
func until(t *testing.T, what string, ok func() bool) {
	t.Helper()
	limit := time.NewTimer(patience)
	defer limit.Stop()
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for !ok() {
		select {
		case <-tick.C:
		case <-limit.C:
			t.Fatalf("waited in vain for %s", what)
		}
	}
}
