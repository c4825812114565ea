package testcluster

import (
	"testing"

	"github.com/hexrdev/hexrd/client"
)

// CountElections returns a function that tells how many elections have begun since this call. Each can lose the answer to a
// node's own request, which the node then repeats under a new request ID.
func CountElections(t testing.TB, operator *client.Client) func() int {
	t.Helper()
	term := func() uint64 {
		status, err := operator.Status(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return status.GetTerm()
	}
	first := term()
	return func() int { return int(max(term(), first) - first) }
}
