package auditreview

import (
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// TestCanariesAreNotUnused: nobody is to use a canary, whatever else the row of its put says.
func TestCanariesAreNotUnused(t *testing.T) {
	for detail, want := range map[string]int{"canary": 0, "canary, for a.example:443": 0, "for canary.example:443/canary": 1} {
		s := NewSummary(time.Time{})
		s.Add(&hexrv1.AuditRow{Operation: "put", Outcome: "granted", Path: "k", Detail: detail})
		if unused, _ := s.Unused(); len(unused) != want {
			t.Errorf("%q: %d unused secrets, want %d", detail, len(unused), want)
		}
		s.Add(&hexrv1.AuditRow{Operation: "rotate.commit", Outcome: "granted", Path: "k"})
		if unused, _ := s.Unused(); len(unused) != 1 {
			t.Errorf("%q: a rotation makes it a real secret, which the summary misses", detail)
		}
	}
}

// TestExpiredIsNotUnused: a value that expires is listed until the rows have reached its end.
func TestExpiredIsNotUnused(t *testing.T) {
	s, put := NewSummary(time.Time{}), time.Now()
	s.Add(&hexrv1.AuditRow{Operation: "put", Outcome: "granted", Path: "k", Detail: "approves request 7, destroyed after 1h0m0s", Time: timestamppb.New(put)})
	s.Add(&hexrv1.AuditRow{Operation: "rotate.commit", Outcome: "granted", Path: "k", Detail: "renewal, generation 1", Time: timestamppb.New(put)})
	for i, want := range []int{1, 0} {
		s.Add(&hexrv1.AuditRow{Operation: "list", Outcome: "granted", Time: timestamppb.New(put.Add(time.Duration(59+i) * time.Minute))})
		if unused, _ := s.Unused(); len(unused) != want {
			t.Errorf("after %d minutes: %d unused secrets, want %d", 59+i, len(unused), want)
		}
	}
}

func TestOnlyTheCurrentVersionsDeletionCounts(t *testing.T) {
	s := NewSummary(time.Time{})
	s.Add(&hexrv1.AuditRow{Operation: "put", Outcome: "granted", Path: "k", Version: 2})
	for _, step := range []struct {
		operation string
		version   uint64
		unused    int
	}{{"delete", 1, 1}, {"delete", 2, 0}, {"undelete", 1, 0}, {"undelete", 2, 1}} {
		s.Add(&hexrv1.AuditRow{Operation: step.operation, Outcome: "granted", Path: "k", Version: step.version, Detail: "one version"})
		if unused, _ := s.Unused(); len(unused) != step.unused {
			t.Errorf("after %+v: %d unused secrets", step, len(unused))
		}
	}
}

// TestBrokeredUseIsNoRead: the summary tells whether an agent has ever seen a key.
func TestBrokeredUseIsNoRead(t *testing.T) {
	s := NewSummary(time.Time{})
	for _, operation := range []string{"use", "get", "use"} {
		s.Add(&hexrv1.AuditRow{Operation: operation, Outcome: "granted", Path: "k", Time: timestamppb.Now()})
	}
	if used := s.Used(); len(used) != 1 || used[0].Uses != 3 || used[0].Reads != 1 {
		t.Errorf("%+v", used)
	}
}

func TestLoginIsNoUse(t *testing.T) {
	s := NewSummary(time.Time{})
	s.Add(&hexrv1.AuditRow{Operation: "token.issue", Outcome: "granted", Detail: "login", Time: timestamppb.Now()})
	if used := s.Used(); len(used) != 0 {
		t.Errorf("%+v", used)
	}
}

// TestMappedCaller: an ID that rules gave to two agents, one after the other, has a line for each.
func TestMappedCaller(t *testing.T) {
	s := NewSummary(time.Time{})
	for _, agent := range []string{"b", "a", "b"} {
		s.Add(&hexrv1.AuditRow{Operation: "get", Outcome: "granted", Path: "k", Caller: "pod", TakenFor: agent, Time: timestamppb.Now()})
	}
	if used := s.Used(); len(used) != 2 || used[0].TakenFor != "a" || used[1].Uses != 2 {
		t.Errorf("%+v", used)
	}
}
