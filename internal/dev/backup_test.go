package dev

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"
)

// stoppedCluster has a node directory with nothing but a key.
func stoppedCluster(t *testing.T, key string) Layout {
	l := Layout{t.TempDir()}
	err := errors.Join(os.WriteFile(l.lock(), nil, 0o600), clusterState{Format: stateFormat}.save(l.state()),
		os.MkdirAll(l.node("n1"), 0o700), os.WriteFile(l.wrapperKey("n1"), []byte(key), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// noChecks is the Checker for a stoppedCluster, which has no data to open.
type noChecks struct{}

func (noChecks) CheckKeys(context.Context, NodeFiles) error { return nil }
func (noChecks) CheckData(context.Context, NodeFiles) error { return nil }

func TestRestoreLosesNothing(t *testing.T) {
	to, _ := age.NewScryptRecipient("right")
	to.SetWorkFactor(1)
	key, _ := age.NewScryptIdentity("right")
	file, l := filepath.Join(t.TempDir(), "backup"), stoppedCluster(t, "mine")
	if err := Backup(t.Context(), stoppedCluster(t, "saved").Dir, file, to, key, noChecks{}); err != nil {
		t.Fatal(err)
	}
	if Backup(t.Context(), l.Dir, file, to, key, noChecks{}) == nil {
		t.Error("a backup replaced another")
	}
	whole, _ := os.ReadFile(file)
	keyIn := func(dir string) string {
		key, _ := os.ReadFile(Layout{dir}.wrapperKey("n1"))
		return string(key)
	}
	refuses := func(data []byte, passphrase string, replace bool, want string) {
		t.Helper()
		key, _ := age.NewScryptIdentity(passphrase)
		_, err := Restore(t.Context(), l.Dir, bytes.NewReader(data), replace, keepHome, key)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "sk-") || keyIn(l.Dir) != "mine" {
			t.Fatalf("%d of %d bytes: got %v and the key %q, want %q", len(data), len(whole), err, keyIn(l.Dir), want)
		}
	}
	refuses(whole, "right", false, "--replace")
	refuses(whole, "wrong", true, "passphrase is wrong")
	refuses([]byte("KEY=sk-1\n"), "right", true, "did not write it")
	refuses(slices.Concat(whole, []byte{0}), "right", true, "damaged")
	for n := range whole {
		refuses(whole[:n], "right", true, "truncated")
	}
	if movedTo, err := Restore(t.Context(), l.Dir, bytes.NewReader(whole), true, keepHome, key); err != nil || keyIn(l.Dir) != "saved" || keyIn(movedTo) != "mine" {
		t.Errorf("%v: restored %q, and kept %q", err, keyIn(l.Dir), keyIn(movedTo))
	}
}

// heapNoter notes the size of the heap before a backup is opened, and before its data is checked.
type heapNoter struct {
	age.Identity
	noChecks
	sizes []uint64
}

func (h *heapNoter) note() {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	h.sizes = append(h.sizes, stats.HeapAlloc)
}

func (h *heapNoter) Unwrap(stanzas []*age.Stanza) ([]byte, error) {
	h.note()
	return h.Identity.Unwrap(stanzas)
}

func (h *heapNoter) CheckData(context.Context, NodeFiles) error {
	h.note()
	return nil
}

// TestBackupReusesScryptsMemory: a backup derives its key twice, and neither derivation adds to the memory of the next step.
func TestBackupReusesScryptsMemory(t *testing.T) {
	const workFactor, scryptMemory = 16, 64 << 20
	to, _ := age.NewScryptRecipient("right")
	to.SetWorkFactor(workFactor)
	key, _ := age.NewScryptIdentity("right")
	l, heap := stoppedCluster(t, "saved"), &heapNoter{Identity: key}
	if err := (clusterState{Format: stateFormat, Nodes: []nodeState{{ID: "n1"}}}).save(l.state()); err != nil {
		t.Fatal(err)
	}
	if err := Backup(t.Context(), l.Dir, filepath.Join(t.TempDir(), "backup"), to, heap, heap); err != nil {
		t.Fatal(err)
	}
	if len(heap.sizes) != 2 || slices.Max(heap.sizes) >= scryptMemory {
		t.Errorf("the heap had %d bytes, want two sizes below scrypt's %d", heap.sizes, scryptMemory)
	}
}

func keepHome(context.Context, string, string, string) error { return nil }

func FuzzUnpack(f *testing.F) {
	for _, h := range []tar.Header{{Name: "file"}, {Name: "dir/"}, {Name: "../file"}, {Name: "link", Typeflag: tar.TypeSymlink, Linkname: ".."}} {
		var archive bytes.Buffer
		w := tar.NewWriter(&archive)
		if err := errors.Join(w.WriteHeader(&h), w.Close()); err != nil {
			f.Fatal(err)
		}
		f.Add(archive.Bytes())
	}
	f.Fuzz(func(t *testing.T, archive []byte) {
		dir := t.TempDir()
		_ = unpack(t.Context(), bytes.NewReader(archive), dir)
		beside, _ := os.ReadDir(filepath.Dir(dir))
		inside, _ := os.ReadDir(dir)
		if len(beside) != 1 || slices.ContainsFunc(inside, func(e os.DirEntry) bool { return e.Type() == os.ModeSymlink }) {
			t.Errorf("the archive left its directory: %v, %v", beside, inside)
		}
	})
}
