package progress

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestLineSkipsRapidUpdatesAndIsErasedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var screen strings.Builder
		for _, line := range []*Line{New(&screen), New(nil)} {
			line.Clear()
			for rows := range 4 {
				line.Showf("%d rows", rows)
				<-time.After(redrawEvery / 2)
			}
			line.Clear()
			line.Clear()
		}
		if want := eraseLine + "0 rows" + eraseLine + "2 rows" + eraseLine; screen.String() != want {
			t.Errorf("got %q, want %q", screen.String(), want)
		}
	})
}
