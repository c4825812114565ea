package node

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/iotest"

	"github.com/hexrdev/hexrd/seal"
)

// archived is a stream of two files, and the keyring that verifies it.
func archived(t testing.TB) ([]byte, *seal.Keyring) {
	t.Helper()
	ring, err := seal.NewKeyring([16]byte{1})
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for name, data := range map[string]string{"000001.sst": "table", "MANIFEST": ""} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(data), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	files, err := checkpointFiles(dir)
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	if err := writeArchive(&out, ring, []byte("keys"), dir, files); err != nil {
		t.Fatal(err)
	}
	if int64(out.Len()) != archiveSize([]byte("keys"), files) {
		t.Fatalf("%d bytes, promised %d", out.Len(), archiveSize([]byte("keys"), files))
	}
	return out.Bytes(), ring
}

func TestArchive(t *testing.T) {
	t.Parallel()
	stream, ring := archived(t)
	read := func(b []byte) (string, error) {
		keys := ""
		return keys, readArchive(bytes.NewReader(b), t.TempDir(), func(k []byte) (*seal.Keyring, error) { keys = string(k); return ring, nil })
	}
	if keys, err := read(stream); err != nil || keys != "keys" {
		t.Fatalf("%q, %v", keys, err)
	}
	for i := range stream {
		bad := bytes.Clone(stream)
		bad[i] ^= 1
		if _, err := read(bad); err == nil {
			t.Errorf("byte %d was changed, and it is accepted", i)
		}
		if _, err := read(stream[:i]); !errors.Is(err, errArchive) {
			t.Errorf("it ends after %d bytes: %v", i, err)
		}
		download := io.MultiReader(bytes.NewReader(stream[:i]), iotest.ErrReader(syscall.ECONNRESET))
		if err := readArchive(download, t.TempDir(), func([]byte) (*seal.Keyring, error) { return ring, nil }); !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("its download breaks after %d bytes: %v", i, err)
		}
	}
	refused := errors.New("refused")
	err := readArchive(bytes.NewReader(stream), t.TempDir(), func([]byte) (*seal.Keyring, error) { return nil, refused })
	if !errors.Is(err, refused) {
		t.Errorf("a keyring that can't be installed: %v", err)
	}
}

func FuzzReadArchive(f *testing.F) {
	stream, ring := archived(f)
	f.Add(stream)
	f.Add(bytes.Replace(stream, []byte("MANIFEST"), []byte("../../ab"), 1))
	f.Fuzz(func(t *testing.T, b []byte) {
		dir := t.TempDir()
		inner := filepath.Join(dir, "inner")
		if err := os.Mkdir(inner, 0o700); err != nil {
			t.Fatal(err)
		}
		_ = readArchive(bytes.NewReader(b), inner, func([]byte) (*seal.Keyring, error) { return ring, nil })
		if entries, err := os.ReadDir(dir); err != nil || len(entries) != 1 {
			t.Fatal("a stream writes beside its directory")
		}
	})
}
