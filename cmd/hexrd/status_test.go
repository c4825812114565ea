package main

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestStatusAsNodesFail: a script learns from the exit code whether secrets can be read, and a node that is down never
// looks like one without lag. Removing a lost node, as one would with etcd, is refused for the true reason.
func TestStatusAsNodesFail(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 3)
	operator, agent := c.Socket("/hexr/operator/ann", time.Hour), c.Socket("/agent/acme/bot/main", time.Hour)
	hexrd := func(socket string, args ...string) (int, string) {
		var out strings.Builder
		code := run(t.Context(), append(args, "--addr", c.Addr(), "--socket", socket), nil, &out, &out)
		return code, out.String()
	}
	c.Stop("n3")
	var out string
	testcluster.Until(t, "two nodes of three to be enough", func() bool {
		var code int
		code, out = hexrd(operator, "status")
		return code == 0
	})
	if !regexp.MustCompile(`unreachable +- +- `).MatchString(out) {
		t.Errorf("a node that is down has figures:\n%s", out)
	}

	c.Stop("n2")
	testcluster.Until(t, "n1 to know no leader", func() bool {
		_, out := hexrd(operator, "status")
		return strings.Contains(out, "leader    nobody")
	})
	for _, socket := range []string{operator, agent} {
		for _, format := range []string{"human", "json"} {
			if code, out := hexrd(socket, "status", "-o", format); code != exitUnavailable || !strings.Contains(out, "n1") {
				t.Errorf("status without a quorum: exit code %d:\n%s", code, out)
			}
		}
	}
	if _, out := hexrd(operator, "members", "remove", "n3"); strings.Contains(out, "OUTCOME_UNKNOWN") || !strings.Contains(out, "nothing was applied") {
		t.Errorf("a removal without a quorum: %s", out)
	}
}

// TestStatusDoesNotTrustOldNews: a leader takes a moment to notice that its followers are gone, and the cluster's time
// stands still from then on.
func TestStatusDoesNotTrustOldNews(t *testing.T) {
	t.Parallel()
	then := timestamppb.New(time.Now().Add(-48 * time.Hour))
	s := &hexrv1.StatusResponse{Leader: "n1", Time: then, LastBackup: then}
	m := &hexrv1.MembersResponse{Voters: 3, Members: []*hexrv1.Member{
		{Id: "n1", Suffrage: "voter", State: "leader"},
		{Id: "n2", Suffrage: "voter", State: "unreachable"},
		{Id: "n3", Suffrage: "voter", State: "unreachable"},
		{Id: "n4", Suffrage: "nonvoter", State: "follower"},
	}}
	if out := describe(s, m); !strings.Contains(out, "no quorum") || !strings.Contains(out, "backup    48h") {
		t.Errorf("status says:\n%s", out)
	}
}
