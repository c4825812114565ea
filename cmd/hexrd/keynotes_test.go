package main

import (
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// TestKeyThatAllHoldWaitsForNobody: in the moment before the leader activates a key, nobody is told to remove a node.
func TestKeyThatAllHoldWaitsForNobody(t *testing.T) {
	t.Parallel()
	if notes := keyNotes([]*hexrv1.Key{{Kind: "storage", Id: "fcb4c125", State: "pending"}}); len(notes) > 0 {
		t.Errorf("it says %q", notes)
	}
}
