package keyring_test

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/seal"
	"github.com/hexrdev/hexrd/server/keyring"
	"github.com/hexrdev/hexrd/server/unseal"
)

func TestRecoverANodeThatMissedTheLatestKey(t *testing.T) {
	previous, previousShares, err1 := seal.NewRecoveryKey(3, 2)
	_, latestShares, err2 := seal.NewRecoveryKey(3, 2)
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	own := []string{"file:" + filepath.Join(t.TempDir(), "unseal.key")}
	refuses := func(want string, recovery ...string) keyring.NodeKeyFile {
		f := nodeKeyFile(t)
		if _, err := f.Create(t.Context(), append(recovery, own...)); err != nil {
			t.Fatal(err)
		}
		if err := f.Recover(t.Context(), latestShares, own); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		return f
	}
	refuses("has no recovery key")
	f := refuses("needs the shares of "+unseal.Recovery(previous), unseal.Recovery(previous))
	if err := f.Recover(t.Context(), previousShares, own); err != nil {
		t.Error(err)
	}
}
