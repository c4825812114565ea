package health

import (
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

func ago(d time.Duration) *timestamppb.Timestamp { return timestamppb.New(time.Now().Add(-d)) }

func TestStatusNamesIssuersWhoseLoginsWillFail(t *testing.T) {
	t.Parallel()
	for want, confirmed := range map[string]*timestamppb.Timestamp{
		"": ago(62 * time.Minute), "no keys yet": nil, "has stopped": ago(2 * time.Hour), "have expired": ago(8 * 24 * time.Hour),
	} {
		sets := []*hexrv1.OIDCKeySet{{ConfirmedAt: confirmed}}
		got := strings.Join(issuerProblems([]*hexrv1.OIDCIssuer{{Name: "k8s", KeySets: sets}, {Name: "fixed", StaticKeys: true, KeySets: sets}}), "\n")
		if !strings.Contains(got, want) || want == "" && got != "" || strings.Contains(got, "fixed") {
			t.Errorf("want %q, got %q", want, got)
		}
	}
}

// TestVoterBehindIsAWarning: it is no lost quorum, for which `hexrd status` has an exit code.
func TestVoterBehindIsAWarning(t *testing.T) {
	t.Parallel()
	for n2, mayStall := range map[string]bool{"follower": false, "unreachable": true} {
		s, m := &hexrv1.StatusResponse{Leader: "n1"}, &hexrv1.MembersResponse{Voters: 3, Members: []*hexrv1.Member{
			{Id: "n1", Suffrage: "voter", State: "leader", Disk: "ok"},
			{Id: "n2", Suffrage: "voter", State: n2, Disk: "ok"},
			{Id: "n3", Suffrage: "voter", State: "follower", Disk: "ok", CatchingUp: true},
		}}
		out := strings.Join(Problems(s, m, Details{}), "\n")
		if !Of(s, m).HasQuorum() || !strings.Contains(out, "n3 is behind") || strings.Contains(out, "reads may fail") != mayStall {
			t.Errorf("n2 is %s: %+v: %s", n2, Of(s, m), out)
		}
	}
}

func TestStatusSaysHowMuchSpaceIsMissing(t *testing.T) {
	t.Parallel()
	s := &hexrv1.StatusResponse{Node: "n1", Leader: "n1", Disk: "ok", DiskMissingBytes: 1}
	for want, m := range map[string]*hexrv1.MembersResponse{
		"needs 1 MiB more":  nil,
		"needs 30 MiB more": {Members: []*hexrv1.Member{{Id: "n3", CatchingUp: true, Disk: "ok", DiskMissingBytes: 30 << 20}}},
	} {
		if out := strings.Join(Problems(s, m, Details{}), "\n"); !strings.Contains(out, want) {
			t.Errorf("want %q, got %q", want, out)
		}
	}
}

func TestStatusSaysWhatFullDisksRefuse(t *testing.T) {
	t.Parallel()
	check := func(s *hexrv1.StatusResponse, m *hexrv1.MembersResponse, want string) {
		t.Helper()
		out := strings.Join(Problems(s, m, Details{}), "\n")
		if !strings.HasPrefix(out, want) || strings.Count(out, "audit_keep") != 1 || !Of(s, m).HasQuorum() {
			t.Errorf("want %q and one remedy, got %q", want, out)
		}
	}
	const reads, puts = "reads, puts and backups are refused", "puts and new rotations are refused"
	for disks, want := range map[[3]string]string{
		{"critical", "ok", "ok"}:          "the disk of n1",
		{"ok", "critical", "critical"}:    reads,
		{"ok", "low", "critical"}:         puts,
		{"very low", "low", "ok"}:         puts,
		{"ok", "ok", "critical"}:          "the disk of n3",
		{"warning", "warning", "warning"}: "the disk of n1",
	} {
		check(&hexrv1.StatusResponse{Leader: "n1"}, &hexrv1.MembersResponse{Voters: 3, Members: []*hexrv1.Member{
			{Id: "n1", Suffrage: "voter", State: "leader", Disk: disks[0]},
			{Id: "n2", Suffrage: "voter", State: "follower", Disk: disks[1]},
			{Id: "n3", Suffrage: "voter", State: "follower", Disk: disks[2]},
		}}, want)
	}
	check(&hexrv1.StatusResponse{Node: "n2", Leader: "n1", Disk: "critical"}, nil, reads+" (DISK_LOW), unless")
}

func TestStatusNamesExpiredCertificates(t *testing.T) {
	t.Parallel()
	m := &hexrv1.MembersResponse{ExpiringCertificates: []*hexrv1.ExpiringCertificate{{SpiffeId: "ID", ExpiresAt: ago(time.Hour)}}}
	if out := strings.Join(Problems(&hexrv1.StatusResponse{Node: "n1"}, m, Details{}), "\n"); !strings.Contains(out, "the certificate of ID expired at") {
		t.Error(out)
	}
}

func TestBackupsAreJudgedByTheirSchedule(t *testing.T) {
	t.Parallel()
	const hour, day = time.Hour, 24 * time.Hour
	report := func(age, every time.Duration, failing bool) []*hexrv1.BackupReport {
		return []*hexrv1.BackupReport{{Time: ago(age), Every: durationpb.New(every), Failing: failing}}
	}
	for name, c := range map[string]struct {
		last    *timestamppb.Timestamp
		reports []*hexrv1.BackupReport
		want    string
	}{
		"a new cluster":               {nil, nil, ""},
		"a service that never worked": {nil, report(0, hour, true), "are failing"},
		"a manual backup beside it":   {ago(0), report(0, hour, true), "are failing"},
		"a stopped service":           {ago(3 * hour), report(3*hour, hour, false), "3h0m0s old"},
		"a weekly service":            {ago(6 * day), report(6*day, 7*day, false), ""},
		"cron replaced the service":   {ago(day), report(9*day, hour, true), ""},
		"cron has stopped":            {ago(2 * day), nil, "48h0m0s old"},
	} {
		s, m := &hexrv1.StatusResponse{Leader: "n1", LastBackup: c.last}, &hexrv1.MembersResponse{BackupReports: c.reports}
		if got := strings.Join(Problems(s, m, Details{}), "\n"); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: want %q, got %q", name, c.want, got)
		}
		if got := Problems(s, m, Details{Dev: true}); got != nil {
			t.Errorf("%s, in the dev cluster: %q", name, got)
		}
	}
}

func TestManyAgentsDoNotFillTheScreen(t *testing.T) {
	t.Parallel()
	agents := slices.Repeat([]*hexrv1.ExpiringCertificate{{SpiffeId: "spiffe://td/agent/acme/bot/main"}}, maxAgents+7)
	got := certificateProblems(nil, &hexrv1.MembersResponse{ExpiringCertificates: append(agents, &hexrv1.ExpiringCertificate{SpiffeId: "spiffe://td/hexr/node/n2"})})
	if len(got) != maxAgents+2 || !strings.Contains(got[maxAgents], "node/n2") || !strings.HasPrefix(got[maxAgents+1], "7 more") {
		t.Error(got)
	}
}

// TestCutOffFollowerIsNamed: to that follower, the others seem to be down.
func TestCutOffFollowerIsNamed(t *testing.T) {
	t.Parallel()
	for asked, others := range map[string]string{"n2": "follower", "n3": "unreachable"} {
		s, m := &hexrv1.StatusResponse{Node: asked, Leader: "n1"}, &hexrv1.MembersResponse{Voters: 3, Members: []*hexrv1.Member{
			{Id: "n1", Suffrage: "voter", State: others, Disk: "ok"},
			{Id: "n2", Suffrage: "voter", State: others, Disk: "ok"},
			{Id: "n3", Suffrage: "voter", State: "follower", Disk: "ok", CutOff: true},
		}}
		if out := strings.Join(Problems(s, m, Details{}), "\n"); !strings.HasPrefix(out, "n3"+isCutOff) || strings.Contains(out, "hexrd recover") {
			t.Errorf("at %s: %s", asked, out)
		}
	}
}
