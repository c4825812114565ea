package main

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/audit"
)

func TestVerifySinceSelectsTheRowsOfAQuery(t *testing.T) {
	t.Parallel()
	a := newTestLog(t).archive(1500, nil)
	for _, first := range []int{1, 255, 256, 257, 700, 1280, 1499} {
		a.expect(0, fmt.Sprintf("\n%d ", first), "query", "--since", rowFlag(first), "--limit", "1")
		a.expect(0, fmt.Sprintf(`"first":%d,`, first), "verify", "--since", rowFlag(first), "-o", "json")
		want := fmt.Sprintf("did not read the rows before %d; to verify them too, leave out --since\nverified the last %d of the 1500 rows", first, 1500-first)
		a.expect(0, want, "verify", "--since", rowFlag(first))
	}
	for _, all := range [][]string{{"verify"}, {"verify", "--since", "1900-01-01"}, {"verify", "--since", "30000d"}} {
		if out := a.expect(0, "verified all 1500 rows", all...); strings.Contains(out, "did not read") {
			t.Errorf("%v says: %s", all, out)
		}
		a.expect(0, `"first":0,`, append(all, "-o", "json")...)
	}
}

// TestVerifySinceWithEqualTimes: the rows of one log entry share a time, and can span several bundles.
func TestVerifySinceWithEqualTimes(t *testing.T) {
	t.Parallel()
	a := newTestLog(t).archive(1500, func(r *audit.Row) { r.Time = min(r.Time, rowTime(300).UnixNano()) })
	a.expect(0, `"first":300,`, "verify", "--since", rowFlag(300), "-o", "json")
}

func TestVerifySinceFailsOnAStalledArchive(t *testing.T) {
	t.Parallel()
	log := newTestLog(t)
	for _, size := range []int{1, 512, 600} {
		a := log.archive(size, nil)
		for _, since := range []string{rowFlag(size), "7d", "9999-01-01"} {
			a.expect(1, "its last row was recorded at "+local(rowTime(size-1)), "verify", "--since", since)
		}
	}
	log.archive(0, nil).expect(1, "the archive has no rows yet", "verify", "--since", "7d")
}

func TestVerifySinceUsage(t *testing.T) {
	t.Parallel()
	a := newTestLog(t).archive(1, nil)
	a.expect(2, "use a duration before now", "verify", "--since", "November")
	a.expect(2, "--since is empty", "verify", "--since", "")
	var out strings.Builder
	code := execute(t.Context(), []string{"audit", "verify", "--since", "7d"}, nil, &out, &out)
	if code != 2 || !strings.Contains(out.String(), "--since requires --archive") {
		t.Errorf("without an archive, the exit code is %d: %s", code, &out)
	}
}

func TestVerifySinceNamesDamagedFiles(t *testing.T) {
	t.Parallel()
	a := newTestLog(t).archive(3000, nil)
	for _, name := range []string{
		"rows/007", "rows/010", "rows/011.p/184", "tile/entries/007", "tile/entries/011.p/184", "tile/0/007", "tile/0/010", "tile/1/000.p/11",
	} {
		intact, changed := a.get(name), a.get(name)
		changed[len(changed)-1] ^= 1
		for _, damaged := range [][]byte{changed, nil} {
			a.put(name, damaged)
			a.expect(1, name, "verify", "--since", rowFlag(2000))
		}
		a.put(name, intact)
	}

	a.put("rows/001", nil)
	a.put("tile/entries/006", nil)
	a.expect(0, "did not read the rows before 2000", "verify", "--since", rowFlag(2000))
	a.expect(1, "rows/001", "verify")
}

// TestVerifySinceProvesTheRowsThatItSearches: a backdated row would lead the search past the rows before it.
func TestVerifySinceProvesTheRowsThatItSearches(t *testing.T) {
	t.Parallel()
	a := newTestLog(t).archive(3000, nil)
	const timeOfFirstRow = 2 + 1 + 8 // after its length, format and index
	middle := a.get("rows/006")
	binary.BigEndian.PutUint64(middle[timeOfFirstRow:], uint64(rowTime(0).UnixNano()))
	a.put("rows/006", middle)
	a.expect(1, "rows/006", "verify", "--since", rowFlag(300))
}

// TestVerifySinceWithSignedDisorder: only the holder of the log's key can sign rows that are out of order.
func TestVerifySinceWithSignedDisorder(t *testing.T) {
	t.Parallel()
	log := newTestLog(t)
	backdate := func(index uint64) *testArchive {
		return log.archive(3000, func(r *audit.Row) {
			if r.Index == index {
				r.Time = rowTime(0).UnixNano()
			}
		})
	}
	for _, index := range []uint64{301, 1000, 2999} {
		backdate(index).expect(1, fmt.Sprint("time runs backwards at row ", index), "verify", "--since", rowFlag(300))
	}

	// The search begins at row 1536. It is misled, but the result claims none of the rows that were skipped.
	misleading := backdate(1536)
	misleading.expect(0, "did not read the rows before 1537", "verify", "--since", rowFlag(300))
	misleading.expect(1, "time runs backwards at row 1536", "verify")

	renumbered := log.archive(3000, func(r *audit.Row) {
		if r.Index == 300 {
			r.Index = 2999
		}
	})
	renumbered.expect(1, "found row 2999 instead of row 300", "verify", "--since", rowFlag(300))
}

func rewriteRow5(r *audit.Row) {
	if r.Index == 5 {
		r.Path = "harmless"
	}
}

func TestVerifySinceWithACheckpoint(t *testing.T) {
	t.Parallel()
	log := newTestLog(t)
	honest, forged := log.archive(3000, nil), log.archive(3000, rewriteRow5)
	verify := func(size int) []string {
		return []string{"verify", "--since", rowFlag(2000), "--checkpoint", log.file(log.archive(size, nil).get("checkpoint"))}
	}
	for _, size := range []int{100, 512, 1999, 2000, 2001, 3000} {
		args := verify(size)
		honest.expect(0, fmt.Sprintf("the checkpoint of %d rows matches the log", size), args...)
		forged.expect(1, "the saved checkpoint", args...)
	}
	honest.expect(1, "the archive is behind", verify(3001)...)

	// The old tile gives the checkpoint's root, but it is no part of the tree that the forger signed.
	forged.put("tile/0/000", honest.get("tile/0/000"))
	forged.expect(1, "tile/0/000", verify(100)...)
}

func TestVerifySinceWithWitnesses(t *testing.T) {
	t.Parallel()
	log := newTestLog(t)
	honest, forged := log.archive(3000, nil), log.archive(3000, rewriteRow5)
	verify := []string{"verify", "--since", rowFlag(2000), "--witnesses", log.policy}
	ofAnyAge := append(verify, "--witnessed-after", rowFlag(0))
	for _, size := range []int{3000, 2500, 100} {
		witnessed := log.archive(size, nil).get("checkpoint")
		honest.put("witnessed", witnessed)
		honest.expect(0, fmt.Sprintf("witnesses signed the first %d rows", size), ofAnyAge...)
		honest.expect(1, "witnesses have signed the archive only up to", verify...)
		forged.put("witnessed", witnessed)
		forged.expect(1, "witnesses signed", ofAnyAge...)
	}

	// The old files give the witnessed root and row, but they are no part of the tree that the forger signed.
	forged.put("tile/0/000", honest.get("tile/0/000"))
	forged.put("rows/000", honest.get("rows/000"))
	forged.expect(1, "the witnessed checkpoint", ofAnyAge...)
}

// TestNightlyVerificationDoesNotGrowWithHistory: without --since, a night's run takes more than a day by day 320, at ten
// calls a second. With it, each doubling of the older history adds one step to the search: a bundle and two tiles.
func TestNightlyVerificationDoesNotGrowWithHistory(t *testing.T) {
	t.Parallel()
	const recentRows, shortHistory, doublings, filesPerStep = 1000, 8 * audit.TileWidth, 6, 3
	log := newTestLog(t)
	early := log.archive(300, nil).get("checkpoint")
	filesRead := func(olderRows int) int {
		a := log.archive(olderRows+recentRows, nil)
		a.put("witnessed", early)
		a.expect(0, fmt.Sprintf("verified the last %d of", recentRows), "verify", "--since", rowFlag(olderRows),
			"--checkpoint", log.file(early), "--witnesses", log.policy, "--witnessed-after", rowFlag(0))
		return len(a.filesRead(""))
	}
	young, old := filesRead(shortHistory), filesRead(shortHistory<<doublings)
	t.Logf("read %d files, and %d with %d times the history", young, old, 1<<doublings)
	if old > young+doublings*filesPerStep {
		t.Errorf("%d doublings of the history added %d files", doublings, old-young)
	}
}
