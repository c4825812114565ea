package main

import (
	"testing"
	"time"
)

// TestParseTime: --since and --until take a day, and a time as tables show it, both in this machine's time zone.
func TestParseTime(t *testing.T) {
	t.Parallel()
	moment := time.Date(2026, 11, 3, 14, 30, 5, 0, time.Local)
	for text, want := range map[string]time.Time{
		"2026-11-01":                time.Date(2026, 11, 1, 0, 0, 0, 0, time.Local),
		local(moment):               moment,
		"2026-11-03T14:30:05+01:00": time.Date(2026, 11, 3, 13, 30, 5, 0, time.UTC),
	} {
		if got, err := parseTime(text); err != nil || !got.AsTime().Equal(want) {
			t.Errorf("%s: %v, %v; want %v", text, got.AsTime(), err, want)
		}
	}
	if _, err := parseTime("November"); err == nil {
		t.Error("November is taken for a time")
	}
}
