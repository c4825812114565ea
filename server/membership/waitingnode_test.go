package membership_test

import (
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/identity"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestEmptyNodeSendsCallersOn: a node that lost its disk knows neither the identity rules nor the settings. Callers that
// depend on those must hear that it is unavailable, so that their clients try another node.
func TestEmptyNodeSendsCallersOn(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	partner := testcluster.NewAuthorityOf(t, testcluster.Partner)
	c.Federate(partner.CA)
	partner.Federate(c.CA)
	c.Add("n1")
	empty := open(t, c, "n1")
	empty.says("unavailable")

	for name, socket := range map[string]string{
		"a pod":                         c.Socket("/ns/acme/sa/bot", time.Hour),
		"a pod of another trust domain": partner.Socket("/ns/acme/sa/bot", time.Hour),
	} {
		pod := testcluster.Dial(t, client.Config{Socket: socket, Addrs: c.Addresses("n1"), TrustDomain: testcluster.Domain.Name(), Retries: 1})
		for _, size := range []int{1, 40 << 10} { // in a session, and over gRPC
			if _, err := pod.Put(t.Context(), "k", make([]byte, size), client.PutOptions{}); !errors.Is(err, client.ErrUnavailable) {
				t.Errorf("%s puts %d bytes: %v", name, size, err)
			}
		}
	}

	token, err := c.MintJWT(spiffeid.RequireFromPath(testcluster.Domain, "/agent/acme/bot/main"), []string{identity.Audience}, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+empty.cfg.Bind+"/v1/secrets/k", nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+token)
	resp, err := c.HTTP("").Do(req)
	if err != nil {
		t.Fatal(err)
	}
	_ = resp.Body.Close()
	if resp.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("an agent with a JWT-SVID: %s", resp.Status)
	}
}

// TestInitBesideALostQuorum: an operator who has lost two disks of three may try `hexrd init` on an empty node. They hear that
// there is a cluster, and not that one may have begun.
func TestInitBesideALostQuorum(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := testcluster.Start(t, 2)
	c.Stop("n2")
	c.Add("n3").Join = c.Addresses("n1")
	open(t, c, "n3").says("the cluster has no quorum")
	if err := c.Client("/hexr/operator/ann", "n3").Init(t.Context(), &hexrv1.InitRequest{}); !errors.Is(err, client.ErrConflict) {
		t.Errorf("init: %v", err)
	}
}

// TestJoinNamesAnOldAddress: the member has moved since the empty node's file was written. The node says which setting to check.
func TestJoinNamesAnOldAddress(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	c.Add("n2").Join = []string{testcluster.FreeAddress(t)}
	open(t, c, "n2").says("check that --join has a running member's address")
}
