package server

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cluster/clusterpb"
)

const maxBackupReports = 16

// backupWatch remembers the last report of each backup service. Like certWatch it lives in memory, and members exchange it with
// their status. The zero value is ready to use.
type backupWatch struct {
	mu     sync.Mutex
	latest map[string]*clusterpb.BackupReport // by SPIFFE ID
}

// note records a service's report. It replaces the last one even if that was dated by a node whose clock is ahead.
func (w *backupWatch) note(id string, r *hexrv1.ReportBackupsRequest) {
	at := max(time.Now().UnixNano(), w.known()[id].GetTime()+1)
	w.merge(map[string]*clusterpb.BackupReport{
		id: {Time: at, Every: int64(r.GetEvery().AsDuration()), Failing: r.GetFailing(), ShortOfSpace: r.GetShortOfSpace()},
	})
}

// merge keeps the newest reports.
func (w *backupWatch) merge(reports map[string]*clusterpb.BackupReport) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.latest == nil {
		w.latest = map[string]*clusterpb.BackupReport{}
	}
	for id, r := range reports {
		if r.GetTime() > w.latest[id].GetTime() {
			w.latest[id] = r
		}
	}
	for _, id := range newestFirst(w.latest)[min(len(w.latest), maxBackupReports):] {
		delete(w.latest, id)
	}
}

// known is for other members.
func (w *backupWatch) known() map[string]*clusterpb.BackupReport {
	w.mu.Lock()
	defer w.mu.Unlock()
	return maps.Clone(w.latest)
}

// reports is for operators.
func (w *backupWatch) reports() (all []*hexrv1.BackupReport) {
	known := w.known()
	for _, id := range newestFirst(known) {
		r := known[id]
		all = append(all, &hexrv1.BackupReport{
			SpiffeId: id, Time: unlessNever(r.GetTime()), Every: durationpb.New(time.Duration(r.GetEvery())),
			Failing: r.GetFailing(), ShortOfSpace: r.GetShortOfSpace() && stillReports(r),
		})
	}
	return all
}

// shortOfSpace reports whether the volume of any service holds fewer backups than it should keep.
func (w *backupWatch) shortOfSpace() bool {
	return slices.ContainsFunc(w.reports(), (*hexrv1.BackupReport).GetShortOfSpace)
}

// stillReports tells a running service from one that was removed. A running one reports after each backup, which takes time too.
func stillReports(r *clusterpb.BackupReport) bool {
	every := time.Duration(r.GetEvery())
	overdue := time.Since(time.Unix(0, r.GetTime())) - every
	return overdue < max(every, time.Hour)
}

func newestFirst(reports map[string]*clusterpb.BackupReport) []string {
	return slices.SortedFunc(maps.Keys(reports), func(a, b string) int { return cmp.Compare(reports[b].GetTime(), reports[a].GetTime()) })
}
