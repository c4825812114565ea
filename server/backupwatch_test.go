package server

import (
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

func TestARemovedBackupServiceIsNotShortOfSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w backupWatch
		w.note("daily", &hexrv1.ReportBackupsRequest{Every: durationpb.New(24 * time.Hour), ShortOfSpace: true})
		for _, want := range []bool{true, false} {
			if time.Sleep(30 * time.Hour); w.shortOfSpace() != want {
				t.Errorf("want %t: %v", want, w.reports())
			}
		}
	})
}
