package main

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/health"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

func TestStatusNamesTheNodesWithAKeyFile(t *testing.T) {
	testpace.Costly(t)
	o := startOnCall(t, "node1", "node2")
	o.until("hexrd status | grep '^node2 .* voter'")
	const none = "hexrd status >status && ! grep 'key file' status"
	o.run(none)
	file := "file:" + filepath.Join(t.TempDir(), "key")
	o.until("hexrd unseal add " + file + " --config node2/hexrd.yaml")
	o.run("hexrd status | grep '^key file  on node2: '")
	o.run("hexrd unseal remove " + file + " --config node2/hexrd.yaml")
	o.run(none)
}

// TestStatusAsNodesFail: a script learns from the exit code whether secrets can be read, and a node that is down never
// looks like one without lag. Removing a lost node, as one would with etcd, is refused for the true reason.
func TestStatusAsNodesFail(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := testcluster.Start(t, 3)
	operator, agent := c.Socket("/hexr/operator/ann", time.Hour), c.Socket("/agent/acme/bot/main", time.Hour)
	hexrd := func(socket string, args ...string) (int, string) {
		var out strings.Builder
		code := execute(t.Context(), append(args, "--addr", c.Addr(), "--socket", socket), nil, &out, &out)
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
			if code, out := hexrd(socket, "status", "-o", format); code != exit.Unavailable || !strings.Contains(out, "n1") {
				t.Errorf("status without a quorum: exit code %d:\n%s", code, out)
			}
		}
	}
	if _, out := hexrd(operator, "status"); !strings.Contains(out, "expired certificate") { // which looks the same from here
		t.Errorf("status blames disks alone:\n%s", out)
	}
	if _, out := hexrd(operator, "members", "remove", "n3"); strings.Contains(out, "OUTCOME_UNKNOWN") || !strings.Contains(out, "nothing was applied") {
		t.Errorf("a removal without a quorum: %s", out)
	}
}

// TestStatusDoesNotTrustOldNews: a leader takes a moment to notice that its followers are gone, and a node without a quorum
// may have missed the newest backups.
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
	if out := describe(s, m, health.Details{}); !strings.Contains(out, "no quorum") || !strings.Contains(out, "backup    not known") ||
		!strings.Contains(out, "only 1 of 3 answer") || strings.Contains(out, "token create") { // that needs a quorum
		t.Errorf("status says:\n%s", out)
	}
}

// TestStatusOfACutOffNode: the node that answers has a wrong address. The others work, so nobody may be sent to `hexrd recover`.
func TestStatusOfACutOffNode(t *testing.T) {
	t.Parallel()
	s := &hexrv1.StatusResponse{Node: "n3"}
	m := &hexrv1.MembersResponse{Voters: 3, Members: []*hexrv1.Member{
		{Id: "n1", Suffrage: "voter", State: "leader", Disk: "ok"},
		{Id: "n2", Suffrage: "voter", State: "follower", Disk: "ok"},
		{Id: "n3", Suffrage: "voter", State: "candidate", Disk: "ok"},
	}}
	if out := describe(s, m, health.Details{}); !health.Of(s, m).HasQuorum() || !strings.Contains(out, "n3 has no contact with the leader") || !strings.Contains(out, "leader    n1") {
		t.Errorf("status says:\n%s", out)
	}
}

// TestNewNodeAtAWrongAddress: n2 joins with an address that leads nowhere. It says what to check, and its empty store does not
// pass for the cluster's.
func TestNewNodeAtAWrongAddress(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := testcluster.Start(t, 1)
	n2 := c.Add("n2")
	n2.Advertise = testcluster.FreeAddress(t)
	c.Invite("n2")
	c.StartNode("n2")
	operator := c.Socket("/hexr/operator/ann", time.Hour)
	for addr, want := range map[string]string{n2.Bind: "--advertise", n2.Bind + "," + c.Config("n1").Bind: "leader    n1"} {
		for range 8 { // the client begins at a random address
			var out strings.Builder
			execute(t.Context(), []string{"status", "--addr", addr, "--socket", operator}, nil, &out, &out)
			if !strings.Contains(out.String(), want) || strings.Contains(out.String(), "recover") {
				t.Fatalf("status at %s:\n%s", addr, out.String())
			}
		}
	}
}
