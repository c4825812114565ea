package keyring_test

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/seal"
	"github.com/hexrdev/hexrd/server/keyring"
)

func nodeKeyFile(t *testing.T) keyring.NodeKeyFile {
	t.Helper()
	return keyring.NodeKeyFile{Dir: t.TempDir(), Logger: slog.New(slog.DiscardHandler)}
}

func TestNoKeyWithoutAnUnsealer(t *testing.T) {
	t.Parallel()
	f := nodeKeyFile(t)
	if _, err := f.Create(t.Context(), nil); !errors.Is(err, keyring.ErrNoUnsealer) || f.Exists() {
		t.Errorf("a key that nothing opens: %v", err)
	}
}

// sameKey wants one key to open what the other one sealed.
func sameKey(t *testing.T, a, b *seal.NodeKey) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "f")
	if err := a.SaveSealed(file, nil, []byte("secret")); err != nil {
		t.Fatal(err)
	}
	if got, err := b.LoadSealed(file, nil); err != nil || string(got) != "secret" {
		t.Fatalf("it is another key: %v", err)
	}
}

// unsealsWith tests a KMS that the environment leads to: one that is away delays the start, with a
// message, and one that answers opens the node's key. Then a key file is enough.
func unsealsWith(t *testing.T, kms *testKMS, name string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var log testcluster.Buffer
	f := keyring.NodeKeyFile{Dir: t.TempDir(), Logger: slog.New(slog.NewTextHandler(&log, nil))}
	file := "file:" + filepath.Join(t.TempDir(), "wrapper.key")
	key, err := f.Create(ctx, []string{name, file})
	if err != nil {
		t.Fatal(err)
	}
	kms.away.Store(true)
	again, err := f.Open(ctx, nil)
	if err != nil {
		t.Fatalf("with the key file alone: %v", err)
	}
	sameKey(t, key, again)

	only := keyring.NodeKeyFile{Dir: t.TempDir(), Logger: f.Logger}
	kms.away.Store(false)
	if key, err = only.Create(ctx, []string{name}); err != nil {
		t.Fatal(err)
	}
	kms.away.Store(true)
	opened := make(chan error, 1)
	go func() {
		var err error
		again, err = only.Open(ctx, nil)
		opened <- err
	}()
	testcluster.Until(t, "it to say that it waits", func() bool {
		return strings.Contains(log.String(), "cannot unseal this node yet") && strings.Contains(log.String(), name)
	})
	select {
	case err := <-opened:
		t.Fatalf("without its KMS: %v", err)
	default:
	}
	kms.away.Store(false)
	if err := <-opened; err != nil {
		t.Fatal(err)
	}
	sameKey(t, key, again)
}
