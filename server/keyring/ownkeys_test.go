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
