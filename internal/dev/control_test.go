package dev

import (
	"context"
	"strings"
	"testing"
)

// Another host's cluster holds the directory's lock, but its socket does not answer here.
func TestFindInASharedHome(t *testing.T) {
	dir := t.TempDir()
	lock, err := lockDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = lock.Close() }()
	expired, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Find(expired, dir); err == nil || !strings.Contains(err.Error(), "another host") || !strings.Contains(err.Error(), DirEnv) {
		t.Errorf("got %v", err)
	}
}
