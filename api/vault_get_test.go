package api

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// crowded is a node whose leader grants gets and leaves their values out, as it does in an entry that has released too much.
type crowded struct{ member }

func (crowded) Do(_ context.Context, accesses []*fsmpb.Access) (results []*fsmpb.Result, index uint64, err error) {
	for range accesses {
		results = append(results, fsmpb.Granted(&fsmpb.Result_Secret{Secret: &fsmpb.Secret{Scope: "spiffe://hexr.cloud/agent/acme/bot/*"}}))
	}
	return results, 1, nil
}

// TestBatchIsRetriedAsAWhole: clients try again only after a call that failed, so a path that is worth another try fails its batch.
func TestBatchIsRetriedAsAWhole(t *testing.T) {
	peer := Peer{ID: "spiffe://hexr.cloud/agent/acme/bot/main", Kind: "x509", NotAfter: time.Now().Add(time.Hour)}
	req := httptest.NewRequestWithContext(WithPeer(t.Context(), peer), http.MethodPost, "/v1/secrets:batchGet", strings.NewReader(`{"paths":["k"]}`))
	req.Header.Set("Content-Type", "application/json")
	answer := httptest.NewRecorder()
	newServer(t, peer, crowded{}).HTTPHandler().ServeHTTP(answer, req)
	if answer.Code != http.StatusServiceUnavailable || !strings.Contains(answer.Body.String(), "VALUE_NOT_SENT") {
		t.Errorf("%d: %s", answer.Code, answer.Body)
	}
}
