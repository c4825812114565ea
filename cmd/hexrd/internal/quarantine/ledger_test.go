package quarantine

import (
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

func TestUndeletingAnEarlierVersionReleasesNoHold(t *testing.T) {
	l := ledger{Open: true}
	row := &hexrv1.AuditRow{Operation: "undelete", Outcome: "granted", Path: "k"}
	for _, row.Version = range []uint64{2, 1} {
		row.Index++
		l.read(row)
	}
	if !l.entry(row).holds(2) {
		t.Error("the current version is no longer held")
	}
}
