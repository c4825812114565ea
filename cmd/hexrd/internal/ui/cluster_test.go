package ui

import (
	"net"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/health"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestNonVoterIsNotPartOfTheQuorum: n2 joins with an address where nothing listens, so it never gets a vote. The only
// voter keeps serving, and the page shows a warning, not an outage. That also holds for viewers who may not list members.
func TestNonVoterIsNotPartOfTheQuorum(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := testcluster.Start(t, 1)
	c.Add("n2").Advertise = testcluster.FreeAddress(t)
	c.Invite("n2")
	c.StartNode("n2")
	if _, err := c.Client("/agent/acme/bot/main", "n1").Put(t.Context(), "k", []byte("v"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	for _, id := range []string{"/hexr/operator/ann", "/agent/acme/bot/main"} {
		s := open(t, Config{Client: client.Config{Addrs: c.Addresses("n1"), Socket: c.Socket(id, time.Hour)}})
		var view *clusterView
		testcluster.Until(t, "the page to show both nodes", func() bool {
			view = s.cluster(t.Context())
			return len(view.Nodes) == 2 && view.Leader == "n1"
		})
		if view.Health() != "warn" || !strings.Contains(view.Headline(), "n1 is the leader") {
			t.Errorf("%s sees %s: %s", id, view.Health(), view.Headline())
		}
	}
}

func TestPageWithAStuckVoter(t *testing.T) {
	t.Parallel()
	view := clusterView{Quorum: health.Verdict{Leader: "n1", Voters: 3, Answering: 3, Behind: 1}}
	if view.Health() != "warn" || !strings.Contains(view.Headline(), "Only 2 of 3 voters can keep up") {
		t.Error(view.Health(), view.Headline())
	}
}

// TestPageAsVotersFail: one voter of three may fail, and the second one costs the quorum.
func TestPageAsVotersFail(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := testcluster.Start(t, 3)
	s := open(t, Config{Client: client.Config{Addrs: c.Addresses(), Socket: c.Socket("/hexr/auditor/ben", time.Hour)}})
	shows := func(health, headline string) {
		t.Helper()
		testcluster.Until(t, "the page to say "+headline, func() bool {
			view := s.cluster(t.Context())
			return view.Health() == health && strings.Contains(view.Headline(), headline)
		})
	}
	shows("good", "3 of 3 nodes answer, and 2 are enough")
	c.Stop("n3")
	shows("warn", "2 of 3 nodes answer, and 2 are enough")
	testcluster.Until(t, "the page to show the warning of status", func() bool {
		page := httptest.NewRecorder()
		s.showNodes(page, httptest.NewRequest("GET", "/", nil))
		return strings.Contains(page.Body.String(), "n3 does not answer: start it")
	})
	c.Stop("n2")
	shows("bad", "No quorum: 1 of 3 nodes answer")

	hanging, err := net.Listen("tcp", c.Config("n2").Bind) // it accepts no connection, like a paused process
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = hanging.Close() }()
	testcluster.Until(t, "the verdict to wait for the hanging member", func() bool {
		began := time.Now()
		verdict := s.cluster(t.Context()).Quorum
		return verdict.TooFewVoters() && time.Since(began) >= 2*time.Second
	})
}
