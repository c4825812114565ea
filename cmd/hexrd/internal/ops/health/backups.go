package health

import (
	"fmt"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

const (
	// maxBackupAge applies if no service has reported its schedule. It allows for a nightly cron job.
	maxBackupAge = 26 * time.Hour
	// minBackupDelay is the time that a backup may take, however short its interval.
	minBackupDelay = 5 * time.Minute
	// failureLife is how long a failure counts. A failing service retries at least every ten minutes, and a removed one falls silent.
	failureLife = time.Hour
)

// backupProblems names the services that fail or lack space, and warns if the newest backup is overdue. reports has the newest first.
func backupProblems(s *hexrv1.StatusResponse, reports []*hexrv1.BackupReport) (found []string) {
	for _, r := range reports {
		if r.GetFailing() && time.Since(r.GetTime().AsTime()) < failureLife {
			found = append(found, "the backups of "+r.GetSpiffeId()+" are failing: the log of its `hexrd backup run` says why")
		}
		if r.GetShortOfSpace() {
			found = append(found, "the volume of "+r.GetSpiffeId()+" has room for fewer backups than its --keep: grow or free the volume, or lower --keep")
		}
	}
	last, limit := s.GetLastBackup().AsTime(), maxBackupAge
	if len(reports) > 0 {
		every := reports[0].GetEvery().AsDuration()
		if scheduled := every + max(every, minBackupDelay); last.Sub(reports[0].GetTime().AsTime()) < scheduled { // or something else has taken over
			limit = scheduled
		}
	}
	if age := time.Since(last); s.GetLastBackup() != nil && age > limit {
		found = append(found, fmt.Sprintf("the newest backup is %s old: start the service that runs `hexrd backup run`, or read its log", age.Round(time.Minute)))
	}
	return found
}
