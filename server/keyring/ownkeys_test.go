package keyring_test

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/hexrdev/hexrd/server/keyring"
)

// TestUnreadableKeysAreNotReplaced makes stat fail, as a failing disk does, with links that point to themselves.
func TestUnreadableKeysAreNotReplaced(t *testing.T) {
	dir := t.TempDir()
	key, ring := filepath.Join(dir, keyring.NodeKeyName), filepath.Join(dir, "keyring")
	if err := errors.Join(os.Symlink(key, key), os.Symlink(ring, ring)); err != nil {
		t.Fatal(err)
	}
	file := keyring.NodeKeyFile{Dir: dir, Logger: slog.New(slog.DiscardHandler)}
	if _, err := keyring.MakeOwnKeys(t.Context(), file, []string{"file:" + filepath.Join(t.TempDir(), "key")}, "n1"); err == nil {
		t.Error("the node key was replaced")
	}
	if !(keyring.File{Dir: dir}).Exists() {
		t.Error("a join or a restore would replace the keyring")
	}
}

// TestCrashBetweenTheTwoKeys: only a node without a cluster may make the audit key that it lacks.
func TestCrashBetweenTheTwoKeys(t *testing.T) {
	file := keyring.NodeKeyFile{Dir: t.TempDir(), Logger: slog.New(slog.DiscardHandler)}
	unsealers := []string{"file:" + filepath.Join(t.TempDir(), "key")}
	if _, err := file.Create(t.Context(), unsealers); err != nil {
		t.Fatal(err)
	}
	if _, err := keyring.OpenOwnKeys(t.Context(), file, unsealers, "n1"); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a member opens without its audit key: %v", err)
	}
	made, err1 := keyring.MakeOwnKeys(t.Context(), file, unsealers, "n1")
	opened, err2 := keyring.OpenOwnKeys(t.Context(), file, unsealers, "n1")
	if err := errors.Join(err1, err2); err != nil || !made.Audit.Equal(opened.Audit) {
		t.Errorf("the first start does not continue: %v", err)
	}
}
