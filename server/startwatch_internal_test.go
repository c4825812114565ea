package server

import (
	"bytes"
	"log/slog"
	"regexp"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestSlowStartNamesItsStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		w := watchStart(slog.New(slog.NewTextHandler(&log, nil)))
		w.enter("quick")
		time.Sleep(9 * time.Second)
		w.enter("stuck")
		time.Sleep(time.Minute)
		w.enter("slow")
		time.Sleep(15 * time.Second)
		w.stop()
		got := regexp.MustCompile(`step=.*`).FindAllString(log.String(), -1)
		if want := []string{"step=stuck elapsed=10s", "step=slow elapsed=1m10s"}; !slices.Equal(got, want) {
			t.Errorf("logged %q, want %q", got, want)
		}
	})
}
