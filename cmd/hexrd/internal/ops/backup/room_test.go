package backup

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/bucket"
)

func TestWhatAFullVolumeCosts(t *testing.T) {
	t.Parallel()
	sizes := map[string]int64{"a": 10, "b": 10, "c": 10, "d": 10, "e": 10, "tmp": 7}
	for _, c := range []struct {
		story, backups, unfinished string
		keep                       int
		missing                    int64
		surplus, early             string
	}{
		{"--keep was lowered", "a b c d e", "", 3, 15, "a b", ""},
		{"the surplus is not enough", "a b c d e", "", 4, 15, "a", "b"},
		{"one makes room", "a b c d e", "", 48, 10, "", "a"},
		{"the store has grown", "a b c d e", "", 48, 21, "", "a b c"},
		{"only the newest two would make room", "a b c d e", "", 48, 31, "", ""},
		{"the surplus goes even if nothing makes room", "a b c d e", "", 4, 1000, "a", ""},
		{"an unfinished upload goes first", "a b c", "tmp", 48, 7, "tmp", ""},
		{"the volume claims to have room", "a b c", "", 48, 0, "", ""},
		{"two are left", "a b", "", 48, 1, "", ""},
		{"--keep 1", "a b", "", 1, 15, "a", ""},
		{"there is no backup yet", "", "", 48, 1, "", ""},
	} {
		h := holdings{backups: strings.Fields(c.backups), unfinished: strings.Fields(c.unfinished), sizes: sizes}
		surplus, early := h.expendable(c.keep, c.missing)
		if strings.Join(surplus, " ") != c.surplus || strings.Join(early, " ") != c.early {
			t.Errorf("%s: it deletes the surplus %q, and %q early", c.story, surplus, early)
		}
	}
}

// TestDeletionsMustFreeSpace: retries must not feed the whole history to snapshots, or to a log that keeps filling the volume.
func TestDeletionsMustFreeSpace(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	f, err := bucket.OpenFolder(ctx, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	own, year := ownerOf("aa", ""), func(n int) time.Time { return time.Date(n, 1, 1, 0, 0, 0, 0, time.UTC) }
	names := []string{own.nameAt(year(2020)), own.nameAt(year(2021)), own.nameAt(year(2022)), own.nameAt(year(2023)), own.nameAt(year(2024))}
	names = append(names, own.nameAt(year(2999)), ownerOf("aa", "0f").nameAt(year(2019)), ownerOf("bb", "").nameAt(year(2019)))
	for _, name := range names {
		if err := f.Put(ctx, name, make([]byte, 100)); err != nil {
			t.Fatal(err)
		}
	}
	s := Schedule{Every: time.Hour, Keep: 48, Log: slog.New(slog.DiscardHandler)}
	for _, step := range []struct {
		story string
		full  fullError
		gone  int
	}{
		{"the volume is full, and two backups would make room", fullError{size: 150}, 1},
		{"the deletion freed nothing", fullError{size: 150}, 1},
		{"a few other bytes were freed", fullError{size: 150, written: 10}, 1},
		{"the volume has freed the backup after all", fullError{size: 150, written: 100}, 2},
		{"the room is there, but the store has grown", fullError{size: 250, written: 200}, 3},
		{"a backup from the future is not one of the newest two", fullError{size: 350, written: 300}, 3},
	} {
		s.makeRoom(ctx, f, own, &step.full)
		if left, err := f.List(ctx, ""); err != nil || !slices.Equal(left, names[step.gone:]) {
			t.Fatalf("%s: %q are left: %v", step.story, left, err)
		}
	}
}
