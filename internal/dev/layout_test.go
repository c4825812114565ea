package dev

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// TestRemoveSparesOtherFiles: somebody runs `hexrd dev --dir . --fresh` in a project.
func TestRemoveSparesOtherFiles(t *testing.T) {
	l := Layout{t.TempDir()}
	thesis := filepath.Join(l.Dir, "thesis.txt")
	if err := errors.Join(os.WriteFile(thesis, nil, 0o600), os.Mkdir(l.ca(), 0o700)); err != nil {
		t.Fatal(err)
	}
	exists := func(name string) bool { _, err := os.Stat(name); return err == nil }
	if _, err := FindOrStart(t.Context(), l.Dir, io.Discard); err == nil || Stop(t.Context(), l.Dir) == nil {
		t.Error("a cluster runs in the project")
	}
	if err := Remove(l.Dir); err == nil || !exists(l.ca()) || CheckDir(l.Dir) == nil {
		t.Errorf("a project's own CA is taken for a cluster's: %v", err)
	}
	if err := os.WriteFile(l.lock(), nil, 0o600); err != nil { // now a cluster has run there
		t.Fatal(err)
	}
	if err := Remove(l.Dir); err != nil || exists(l.ca()) || !exists(thesis) {
		t.Errorf("the CA is left: %t, the project's file: %t, %v", exists(l.ca()), exists(thesis), err)
	}
}

func TestRemoveLeavesNoSecrets(t *testing.T) {
	l := stoppedCluster(t, "key")
	files := []string{filepath.Join(l.Fronts(), "a", "env"), l.staged().wrapperKey("n1")}
	for _, file := range files {
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	if err := Remove(l.Dir); err != nil || slices.ContainsFunc(files, exists) {
		t.Errorf("one of %q is left: %v", files, err)
	}
}
