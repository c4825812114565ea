package broker

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/credential"
)

func TestCapCoversCachedAccessTokens(t *testing.T) {
	t.Parallel()
	s, p := newStage(t), new(rotating)
	s.services.answers(t, p.ServeHTTP)
	s.putGrant(t, credential.Grant{RefreshToken: "refresh-1"})
	limit := client.LimitOptions{Scope: s.Granted("put")[0].GetScope(), Requests: new(uint64(3)), Per: "month"}
	if _, err := s.Client("/hexr/provisioner/acme/ann").SetLimit(t.Context(), "exchanged", limit); err != nil {
		t.Fatal(err)
	}
	other, month := s.otherBroker(t), time.Now().UTC().Month()
	var got []int
	for _, base := range []string{s.base, other, s.base, other, s.base} {
		got = append(got, send(t, exchangedRequest(t, base, "/")).status)
	}
	if time.Now().UTC().Month() != month {
		t.Skip("the window ended meanwhile")
	}
	if want := []int{http.StatusOK, http.StatusOK, http.StatusOK, http.StatusForbidden, http.StatusForbidden}; !slices.Equal(got, want) || p.refreshes.Load() != 1 {
		t.Errorf("got %v after %d refreshes, want %v after 1", got, p.refreshes.Load(), want)
	}
}
