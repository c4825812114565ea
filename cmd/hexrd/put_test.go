package main

import (
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

func TestFirstSecretNoteClaimsNothingAboutRoles(t *testing.T) {
	t.Parallel()
	ann := newKeyHolder(t, testcluster.Start(t, 1), "/hexr/provisioner/acme/ann")
	for _, scope := range []string{"*", "crew/writer", "crew/editor"} {
		ann.says("put a --scope spiffe://hexr.cloud/agent/acme/"+scope, "v", 0, "mistyped")
	}
	ann.says("put b --agent acme/crew", "v", 1, `the only secret in the scope acme/crew/\*.*mistyped`)
	ann.says("put c --agent acme/crew", "v", 0, "mistyped")
}
