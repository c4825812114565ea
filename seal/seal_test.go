package seal

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"pgregory.net/rapid"
)

var testCluster = [16]byte{7}

func newRing(t testing.TB) *Keyring {
	t.Helper()
	k, err := NewKeyring(testCluster)
	if err != nil {
		t.Fatal(err)
	}
	return k
}

func TestPlaintextRedacts(t *testing.T) {
	const secret = "sk-very-secret"
	p := NewPlaintext([]byte(secret))
	type holder struct {
		P Plaintext
		Q *Plaintext
	}
	h := holder{p, &p}
	var out strings.Builder
	for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%q", "%x", "%X", "%d", "%T %v"} {
		_, _ = fmt.Fprintf(&out, verb+"\n", p)
		_, _ = fmt.Fprintf(&out, verb+"\n", h)
		_, _ = fmt.Fprintf(&out, verb+"\n", []Plaintext{p})
	}
	slog.New(slog.NewJSONHandler(&out, nil)).Info("x", "p", p, "h", h)
	slog.New(slog.NewTextHandler(&out, nil)).Info("x", "p", p, "h", h)
	for _, clear := range []string{secret, fmt.Sprintf("%x", secret), fmt.Sprintf("%d", []byte(secret))} {
		if strings.Contains(out.String(), clear) {
			t.Errorf("a plaintext prints %q", clear)
		}
	}
	if _, err := json.Marshal(h); err == nil {
		t.Error("a plaintext marshals")
	}
	p.Wipe()
	if bytes.Contains(p.Reveal(), []byte("sk")) {
		t.Error("Wipe leaves the value")
	}
}

func TestValuesOpenInTheirPlaceAlone(t *testing.T) {
	k := newRing(t)
	place := ValueContext{testCluster, []byte("record"), [16]byte{1}}
	sealed, err := k.SealValue(place, NewPlaintext([]byte("value")))
	if err != nil {
		t.Fatal(err)
	}
	if got, err := k.OpenValue(place, sealed); err != nil || string(got.Reveal()) != "value" {
		t.Fatal(err)
	}
	for name, other := range map[string]ValueContext{
		"cluster": {[16]byte{9}, []byte("record"), [16]byte{1}},
		"record":  {testCluster, []byte("other"), [16]byte{1}},
		"request": {testCluster, []byte("record"), [16]byte{2}},
	} {
		if _, err := k.OpenValue(other, sealed); !errors.Is(err, ErrCorrupt) {
			t.Errorf("another %s: %v", name, err)
		}
	}
	for i := range sealed {
		bad := bytes.Clone(sealed)
		bad[i] ^= 1
		if _, err := k.OpenValue(place, bad); err == nil {
			t.Fatalf("byte %d was changed, and it opens", i)
		}
	}
	if _, err := k.SealValue(place, NewPlaintext(make([]byte, MaxValue+1))); !errors.Is(err, ErrTooLarge) {
		t.Errorf("a value that is too large: %v", err)
	}
}

func TestRowsRoundTrip(t *testing.T) {
	k := newRing(t)
	rapid.Check(t, func(t *rapid.T) {
		row, ad := rapid.SliceOf(rapid.Byte()).Draw(t, "row"), rapid.SliceOf(rapid.Byte()).Draw(t, "ad")
		sealed, err := k.SealRow(ad, row)
		if err != nil {
			t.Fatal(err)
		}
		got, err := k.OpenRow(ad, sealed)
		if err != nil || !bytes.Equal(got, row) {
			t.Fatal("a row does not come back", err)
		}
		if _, err := k.OpenRow(append(ad, 0), sealed); !errors.Is(err, ErrCorrupt) {
			t.Fatal("a row opens elsewhere")
		}
		if len(row) > 8 && bytes.Contains(sealed, row) {
			t.Fatal("a row stands in clear")
		}
		if id, ok := RowKeyID(sealed); !ok || id != k.Active(StorageKey) {
			t.Fatal("the row does not name its key")
		}
		at := rapid.IntRange(0, len(sealed)-1).Draw(t, "byte")
		sealed[at] ^= 1
		if _, err := k.OpenRow(ad, sealed); err == nil {
			t.Fatalf("a row opens although byte %d was changed", at)
		}
	})
}

func TestOpaqueKeysAreDistinct(t *testing.T) {
	k := newRing(t)
	if k.Opaque("a", "bc") == k.Opaque("ab", "c") || k.Opaque("a", "b", "c") == k.Opaque("a", "bc") {
		t.Error("parts run together")
	}
	if first := k.Opaque("a", "b"); first != k.Opaque("a", "b") || first == newRing(t).Opaque("a", "b") {
		t.Error("a key is not the keyring's own")
	}
}

func newCopy(t *testing.T, k *Keyring) *Keyring {
	t.Helper()
	exported, err := k.Export()
	if err != nil {
		t.Fatal(err)
	}
	c, err := ImportKeyring(exported)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestFiles(t *testing.T) {
	dir := t.TempDir()
	key := newNodeKey(t)
	k := newRing(t)
	file := filepath.Join(dir, "keyring")
	if err := SaveKeyring(file, key, k); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Fatalf("mode %v, %v", info.Mode(), err)
	}
	loaded, err := LoadKeyring(file, key)
	if err != nil || loaded.Opaque("x") != k.Opaque("x") {
		t.Fatal("the keyring does not come back", err)
	}
	if _, err := LoadKeyring(file, newNodeKey(t)); !errors.Is(err, ErrWrongNodeKey) {
		t.Errorf("another node's key: %v", err)
	}
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if exported, _ := k.Export(); bytes.Contains(data, exported[len(exported)-opaqueKeySize:]) {
		t.Error("the keyring lies in clear")
	}
}

func newNodeKey(t testing.TB) *NodeKey {
	t.Helper()
	key, err := NewNodeKey()
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func TestKeyFile(t *testing.T) {
	dir, secret := t.TempDir(), bytes.Repeat([]byte{7}, 32)
	key := KeyFile(filepath.Join(dir, "wrapper.key"))
	if err := os.WriteFile(string(key)+".hexrd-new", []byte("hexrd-wra"), 0o600); err != nil { // killed in the midst of it
		t.Fatal(err)
	}
	wrapped, err := key.Wrap(t.Context(), secret)
	if err != nil {
		t.Fatal(err)
	}
	if left, err := filepath.Glob(filepath.Join(dir, "*.hexrd-new")); err != nil || len(left) > 0 {
		t.Errorf("%v is left", left)
	}
	if _, err := key.Wrap(t.Context(), secret); err != nil {
		t.Fatal(err)
	}
	if got, err := key.Unwrap(t.Context(), wrapped); err != nil || !bytes.Equal(got, secret) {
		t.Fatalf("the second use has made another key, or it does not open: %v", err)
	}
	pipe := filepath.Join(dir, "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := KeyFile(pipe).Unwrap(t.Context(), wrapped); err == nil || !strings.Contains(err.Error(), "not a regular file") {
		t.Errorf("a pipe: %v", err)
	}
	other := KeyFile(filepath.Join(dir, "other.key"))
	if _, err := other.Unwrap(t.Context(), wrapped); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a key file that is missing: %v", err)
	}
	if _, err := other.Wrap(t.Context(), secret); err != nil {
		t.Fatal(err)
	}
	if _, err := other.Unwrap(t.Context(), wrapped); !errors.Is(err, ErrWrongWrapper) {
		t.Errorf("another key: %v", err)
	}
	if err := os.Chmod(string(key), 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := key.Unwrap(t.Context(), wrapped); err == nil || !strings.Contains(err.Error(), "chmod 600") {
		t.Errorf("a key that others can read: %v", err)
	}
}

func TestRefuseInside(t *testing.T) {
	dir := t.TempDir()
	data := filepath.Join(dir, "data")
	if err := os.Mkdir(data, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(data, filepath.Join(dir, "link")); err != nil {
		t.Fatal(err)
	}
	for path, inside := range map[string]bool{
		"data/key": true, "data/a/b/key": true, "link/key": true, "data/../data/key": true,
		"key": false, "data.key": false, "other/key": false,
	} {
		if err := RefuseInside(filepath.Join(dir, path), data); (err != nil) != inside {
			t.Errorf("%s: %v", path, err)
		}
	}
}

func FuzzImportKeyring(f *testing.F) {
	good, _ := newRing(f).Export()
	f.Add(good)
	f.Fuzz(func(_ *testing.T, data []byte) { _, _ = ImportKeyring(data) })
}

func FuzzNodeKeyFile(f *testing.F) {
	file := filepath.Join(f.TempDir(), "node-key")
	if err := newNodeKey(f).Save(file); err != nil {
		f.Fatal(err)
	}
	good, err := os.ReadFile(file)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(good)
	f.Fuzz(func(_ *testing.T, data []byte) { _, _ = decodeNodeKey(data) })
}

func FuzzShares(f *testing.F) {
	_, shares, err := NewRecoveryKey(2, 2)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(shares[0].String() + "\n" + shares[1].String())
	f.Fuzz(func(_ *testing.T, text string) {
		if shares, err := ParseShares(text); err == nil {
			_, _, _ = JoinShares(shares)
		}
	})
}

func FuzzWrapperFile(f *testing.F) {
	f.Add([]byte(wrapperPrefix + "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		if key, err := parseWrapperKey(data); err == nil && len(key) != wrapperKeySize {
			t.Fatal("a key of another length")
		}
	})
}

func BenchmarkSealRow(b *testing.B) {
	k := newRing(b)
	row := make([]byte, 200)
	for b.Loop() {
		_, _ = k.SealRow([]byte("ad"), row)
	}
}

func BenchmarkOpaque(b *testing.B) {
	k := newRing(b)
	for b.Loop() {
		k.Opaque("record", "spiffe://hexr.cloud/agent/acme/bot/*", "api-keys/openai")
	}
}
