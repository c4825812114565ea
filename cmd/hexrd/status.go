package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/health"
)

func newStatusCommand() *cobra.Command {
	cmd := clientCommand("status", "Show how the cluster is", cobra.NoArgs, func(ctx context.Context, o output, c *client.Client, _ []string) error {
		s, err := c.Status(ctx)
		if err != nil {
			return err
		}
		if s.GetAuditSize() == 0 { // it knows nothing of a cluster
			if err := o.one(s, "node      %s (%s)\n%s\nversion   %s", s.GetNode(), s.GetRole(), s.GetNotReady(), s.GetVersion()); err != nil {
				return err
			}
			return exitError(exitUnavailable)
		}
		m, err := c.Members(ctx)
		if errors.Is(err, client.ErrDenied) {
			m, err = nil, nil
		}
		if err != nil {
			return err
		}
		err = o.one(s, "%s", describe(s, m))
		if err == nil && !o.json && m != nil {
			err = showMembers(o, m)
		}
		if err == nil && !health.Of(s, m).HasQuorum() {
			return exitError(exitUnavailable)
		}
		return err
	})
	cmd.Long = `Show how the cluster is: whether something is to be done, and to operators and auditors where each
node stands. This works without a quorum. With -o json it shows the node that answers; "hexrd members" has the others.

The exit code is 6 while there is no quorum, or no cluster yet. Other warnings leave it 0.`
	return cmd
}

// margin says how far the cluster is from losing its quorum.
func margin(m *hexrv1.MembersResponse) string {
	if v := health.Of(nil, m); v.TooFewVoters() {
		return fmt.Sprintf("only %d of %d answer, and %d are needed", v.Answering, v.Voters, v.Majority())
	}
	return fmt.Sprintf("can lose %d more of %d", m.GetFailuresBorne(), m.GetVoters())
}

// describe formats the status, with warnings first. m is nil if the caller may not list the members.
func describe(s *hexrv1.StatusResponse, m *hexrv1.MembersResponse) string {
	var lines []string
	say := func(name, format string, args ...any) {
		lines = append(lines, fmt.Sprintf("%-10s%s", name, fmt.Sprintf(format, args...)))
	}
	for _, problem := range problems(s, m) {
		say("WARNING", "%s", problem)
	}
	say("cluster", "%s", s.GetClusterId())
	if s.GetEpoch() != "" { // a restored cluster has the ID of its original
		say("epoch", "%s", s.GetEpoch())
	}
	if m == nil {
		say("node", "%s (%s, ready: %t)", s.GetNode(), s.GetRole(), s.GetReady())
	} else {
		say("voters", "%s", margin(m))
	}
	if leader := health.Of(s, m).Leader; leader != "" {
		say("leader", "%s, in term %d", leader, s.GetTerm())
	} else {
		say("leader", "nobody")
	}
	say("audit", "%d rows, as of %s", s.GetAuditSize(), when(s.GetTime()))
	if health.Of(s, m).HasQuorum() {
		say("backup", "%s", backupAge(s))
	} else { // this node may have missed backups, and an operator who trusts the age would recover where a restore loses less
		say("backup", "not known without a quorum: look into the backups' folder")
	}
	say("disk", "%s, %d of %d MiB free at %s", s.GetDisk(), s.GetDiskFreeBytes()>>20, s.GetDiskTotalBytes()>>20, s.GetNode())
	say("version", "%s", s.GetVersion())
	say("level", "%s", describeLevel(s, m))
	return strings.Join(lines, "\n")
}

// problems are what an operator has to look at, the worst first.
func problems(s *hexrv1.StatusResponse, m *hexrv1.MembersResponse) []string {
	var found []string
	quorum := health.Of(s, m).HasQuorum()
	switch {
	case m == nil && !quorum:
		found = append(found, s.GetNode()+" knows no leader, so it answers no reads: an operator's `hexrd status` shows why")
	case !quorum:
		found = append(found, "no quorum, so no secret can be read: bring back a majority of the voters. If their disks are lost, see `hexrd recover --help`")
	case s.GetLeader() == "":
		found = append(found, s.GetNode()+" does not hear from the leader: if that lasts, check its --advertise and the firewall")
	}
	if s.GetWarning() != "" {
		found = append(found, s.GetWarning())
	}
	if s.GetEpoch() != "" && m != nil && m.GetVoters() < 3 {
		found = append(found, "the cluster can't lose a node until it has three voters again: let others join")
	}
	ifItRuns := ". If it runs, look at its log: has its certificate expired, and do it and " + s.GetNode() + " trust each other's?"
	for _, n := range m.GetMembers() {
		switch {
		case n.GetState() == "unreachable" && !quorum: // no token can be made now
			found = append(found, n.GetId()+" does not answer as a member: start it with its disk. An empty disk doesn't help until there is a quorum"+ifItRuns)
		case n.GetState() == "unreachable":
			found = append(found, n.GetId()+" does not answer: start it, or `hexrd token create "+n.GetId()+" --replace` if it lost its disk"+ifItRuns)
		case n.GetState() == "joining":
			found = append(found, n.GetId()+" has not finished joining: if that lasts, look at its log and start it again")
		case n.GetDisk() != "ok":
			found = append(found, "the disk of "+n.GetId()+" fills up ("+n.GetDisk()+"): make room")
		}
	}
	if n := s.GetRotationsOverdue(); n > 0 {
		found = append(found, fmt.Sprintf("%d rotations are overdue: `hexrd list --overdue` shows an agent its own, and an operator all", n))
	}
	return found
}

// backupAge says how old the newest backup is, by this machine's clock.
func backupAge(s *hexrv1.StatusResponse) string {
	if s.GetLastBackup() == nil {
		return "none: `hexrd backup --help` says how to make them, and which key that takes"
	}
	return max(0, time.Since(s.GetLastBackup().AsTime())).Round(time.Second).String() + " old"
}

func showMembers(o output, m *hexrv1.MembersResponse) error {
	t := o.table("NODE\tADDRESS\tSUFFRAGE\tSTATE\tAPPLIED\tLAG\tDISK\tVERSION\tMAX-LEVEL")
	byID := func(a, b *hexrv1.Member) int { return strings.Compare(a.GetId(), b.GetId()) }
	for _, n := range slices.SortedFunc(slices.Values(m.GetMembers()), byID) {
		reported := []any{n.GetApplied(), n.GetLag(), n.GetDisk(), n.GetVersion(), n.GetMaxLevel()}
		if !n.Answered() { // a lag of 0 would say that it has caught up
			reported = []any{"-", "-", "-", "-", "-"}
		}
		t.row(n, append([]any{n.GetId(), n.GetAddress(), n.GetSuffrage(), n.GetState()}, reported...)...)
	}
	return t.end()
}
