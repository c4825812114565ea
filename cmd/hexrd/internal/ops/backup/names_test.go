package backup

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/bucket"
)

// TestSharedFolder: a cluster deletes only its own old backups, and neither an unfinished upload nor an operator's copy counts as one.
func TestSharedFolder(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	f, err := bucket.OpenFolder(ctx, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	hour := func(n int) time.Time { return time.Date(2026, 1, 1, n, 0, 0, 0, time.UTC) }
	const unfinished = ".18f4" + bucket.UnfinishedSuffix
	a, recovered, b := ownerOf("aa", ""), ownerOf("aa", "0f"), ownerOf("bb", "")
	old := []string{a.nameAt(hour(0)), a.nameAt(hour(1)) + unfinished}
	kept := []string{
		"hexrd-aa-20260101T000000Z copy.backup", a.nameAt(hour(2)), a.nameAt(hour(5)), a.nameAt(hour(6)) + unfinished,
		"hexrd-aa-upgrade-20260101T000000Z.backup", recovered.nameAt(hour(1)), b.nameAt(hour(0)), b.nameAt(hour(3)),
	}
	for _, name := range slices.Concat(old, kept) {
		if err := f.Put(ctx, name, []byte("sealed")); err != nil {
			t.Fatal(err)
		}
	}

	if err := a.prune(ctx, f, a.nameAt(hour(5)), 2); err != nil {
		t.Fatal(err)
	}
	if left, err := f.List(ctx, ""); err != nil || !slices.Equal(left, kept) {
		t.Errorf("%q are left, want %q: %v", left, kept, err)
	}
	if at, err := a.newest(ctx, f, hour(9)); err != nil || !at.Equal(hour(5)) {
		t.Errorf("the newest one is of %s: %v", at, err)
	}
	if at, err := a.newest(ctx, f, hour(4)); err != nil || !at.Equal(hour(2)) {
		t.Errorf("the newest one that is not from the future is of %s: %v", at, err)
	}
	newest := strings.Join([]string{recovered.nameAt(hour(1)), b.nameAt(hour(3)), a.nameAt(hour(5))}, "\n")
	if _, _, err := Read(ctx, f, ""); err == nil || !strings.HasSuffix(err.Error(), "\n"+newest) {
		t.Errorf("it does not name the newest one of each owner: %v", err)
	}
	if _, _, err := Read(ctx, f, "absent"); err == nil || !strings.Contains(err.Error(), "there is no backup absent") {
		t.Errorf("a backup that is not there: %v", err)
	}
}
