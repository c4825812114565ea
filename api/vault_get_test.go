package api

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/api/ratelimit"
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

// slowLeader is a node whose leader grants large values, but only after the caller has hung up.
type slowLeader struct {
	member
	err error // comes with the results
}

func (l slowLeader) Do(ctx context.Context, accesses []*fsmpb.Access) (results []*fsmpb.Result, index uint64, err error) {
	for range accesses {
		results = append(results, fsmpb.Granted(&fsmpb.Result_Secret{Secret: &fsmpb.Secret{Size: 64 << 20}}))
	}
	if ctx.Err() != nil {
		return nil, 0, ctx.Err()
	}
	return results, 1, l.err
}

// TestHangingUpSavesNothing: the leader reads and sends a value even if its caller has gone, so that counts for the caller's rate.
func TestHangingUpSavesNothing(t *testing.T) {
	peer := Peer{ID: "spiffe://hexr.cloud/agent/acme/bot/main", Kind: "x509", NotAfter: time.Now().Add(time.Hour)}
	gone, hangUp := context.WithCancel(t.Context())
	hangUp()
	for method, req := range map[string]proto.Message{
		hexrv1.Vault_Get_FullMethodName:      &hexrv1.GetRequest{Path: "k"},
		hexrv1.Vault_BatchGet_FullMethodName: &hexrv1.BatchGetRequest{Paths: []string{"k"}},
	} {
		for _, failure := range []error{nil, context.DeadlineExceeded} {
			calls := newServer(t, peer, slowLeader{err: failure}).calls
			permit, _, err := calls.beginCall(peer, "")
			if err != nil {
				t.Fatal(err)
			}
			_, _, _ = calls.invoke(gone, peer, method, metadata{permit: permit}, req, calls.methods[method].handle.run)
			permit.Release()
			if _, _, err := calls.beginCall(peer, ""); err == nil {
				t.Errorf("%s cost nothing, with the error %v", method, failure)
			}
		}
	}
}

// stuckLeader is a node whose leader decides nothing. The caller hangs up as soon as its get is queued.
type stuckLeader struct {
	member
	hangUp chan context.CancelFunc
	end    <-chan struct{}
}

func (l stuckLeader) Do(context.Context, []*fsmpb.Access) ([]*fsmpb.Result, uint64, error) {
	(<-l.hangUp)()
	<-l.end
	return nil, 0, context.Canceled
}

// TestHangingUpMakesNoRoom: a get stays in the node's queue after its caller has gone, so it still counts as in flight.
func TestHangingUpMakesNoRoom(t *testing.T) {
	peer := Peer{ID: "spiffe://hexr.cloud/agent/acme/bot/main", Kind: "x509", NotAfter: time.Now().Add(time.Hour)}
	leader := stuckLeader{hangUp: make(chan context.CancelFunc, 1), end: t.Context().Done()}
	_, conn := serveGRPC(t, newServer(t, peer, leader))
	vault := hexrv1.NewVaultClient(conn)
	for range ratelimit.WithDefaults(&fsmpb.Settings{}).GetInFlightMax() + 1 {
		ctx, hangUp := context.WithCancel(t.Context())
		leader.hangUp <- hangUp
		if _, err := vault.Get(ctx, &hexrv1.GetRequest{Path: "k"}); status.Code(err) == codes.ResourceExhausted {
			return
		} else if status.Code(err) != codes.Canceled {
			t.Fatal(err)
		}
	}
	t.Error("one caller has queued more than its limit")
}

// TestDeleteHasNoBody: a version in a body would be ignored, and all versions destroyed. A chunked body has no length.
func TestDeleteHasNoBody(t *testing.T) {
	peer := Peer{ID: "spiffe://hexr.cloud/agent/acme/bot/main", Kind: "x509", NotAfter: time.Now().Add(time.Hour)}
	req := httptest.NewRequestWithContext(WithPeer(t.Context(), peer), http.MethodDelete, "/v1/secrets/k?destroy=true", strings.NewReader(`{"version":1}`))
	req.ContentLength = -1
	answer := httptest.NewRecorder()
	newServer(t, peer, crowded{}).HTTPHandler().ServeHTTP(answer, req)
	if answer.Code != http.StatusBadRequest {
		t.Errorf("%d: %s", answer.Code, answer.Body)
	}
}

// TestValidBatchAgreesWithTheProto tries every length up to well beyond the limits.
func TestValidBatchAgreesWithTheProto(t *testing.T) {
	if fields := (&hexrv1.BatchGetRequest{}).ProtoReflect().Descriptor().Fields().Len(); fields != 2 {
		t.Fatalf("validBatch checks 2 of %d fields", fields)
	}
	calls := newServer(t, Peer{}, member{}).calls
	for n := range 600 {
		text := strings.Repeat("é", n/2) + strings.Repeat("k", n%2)
		for what, req := range map[string]*hexrv1.BatchGetRequest{
			"paths":          {Paths: slices.Repeat([]string{"k"}, n)},
			"bytes of path":  {Paths: []string{"k", text}},
			"bytes of scope": {Paths: []string{"k"}, Scope: text},
		} {
			if valid := calls.rules.Validate(req) == nil; validBatch(req) != valid || (calls.validate(req) == nil) != valid {
				t.Errorf("%d %s: want valid = %t", n, what, valid)
			}
		}
	}
}
