package main

import (
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

type writeCounter struct{ writes, last int }

func (w *writeCounter) Write(p []byte) (int, error) {
	w.writes, w.last = w.writes+1, int(p[len(p)-1])
	return len(p), nil
}

func TestTableMakesFewWrites(t *testing.T) {
	t.Parallel()
	for _, json := range []bool{false, true} {
		w := &writeCounter{}
		table := output{w, json}.table(auditHead)
		for i := range 1000 {
			auditRow(table, &hexrv1.AuditRow{Index: uint64(i)}, false)
		}
		if err := table.end(); err != nil || w.writes > 10 || w.last != '\n' {
			t.Errorf("json %t: 1,000 rows took %d writes, with the error %v", json, w.writes, err)
		}
		before := w.writes
		auditRow(table, &hexrv1.AuditRow{}, false) // as `audit tail` does
		if err := table.end(); err != nil || w.writes != before+1 || w.last != '\n' {
			t.Errorf("json %t: a further row took %d writes, with the error %v", json, w.writes-before, err)
		}
	}
}
