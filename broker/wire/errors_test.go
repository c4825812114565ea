package wire

import (
	"net/http/httptest"
	"testing"
)

// Without the header, a front would take the error for the service's, and report nothing.
func TestUnansweredCallHasAReason(t *testing.T) {
	w := httptest.NewRecorder()
	if WriteError(w, Unavailable("", "the connection to the node was lost")); w.Header().Get(ErrorHeader) != "UNAVAILABLE" {
		t.Error(w.Header())
	}
}
