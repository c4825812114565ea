package seal

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/tink-crypto/tink-go/v2/tink"

	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/internal/textfile"
)

const (
	wrapperPrefix  = "hexrd-wrapper-key-1 "
	wrapperKeySize = 32
	maxWrapperFile = 4096
)

// KeyFile is the path of a file with a 256-bit key, which wraps (XAES-256-GCM). A systemd
// credential is such a file too.
type KeyFile string

// Wrap makes the key file if there is none.
func (f KeyFile) Wrap(_ context.Context, key []byte) ([]byte, error) {
	a, err := f.open()
	if errors.Is(err, fs.ErrNotExist) {
		a, err = f.create()
	}
	if err != nil {
		return nil, err
	}
	return a.Encrypt(key, nil)
}

// Unwrap opens what Wrap made.
func (f KeyFile) Unwrap(_ context.Context, wrapped []byte) ([]byte, error) {
	a, err := f.open()
	if err != nil {
		return nil, err
	}
	key, err := a.Decrypt(wrapped, nil)
	if err != nil {
		return nil, ErrWrongWrapper
	}
	return key, nil
}

// create makes the key file, 0600, whole or not at all, and durable. It never replaces one.
func (f KeyFile) create() (tink.AEAD, error) {
	key := make([]byte, wrapperKeySize)
	defer clear(key)
	rand.Read(key)
	path := string(f)
	made := path + durable.Unfinished
	if err := os.Remove(made); err != nil && !errors.Is(err, fs.ErrNotExist) { // of one that was killed here
		return nil, err
	}
	err := durable.Create(made, strings.NewReader(wrapperPrefix+base64.StdEncoding.EncodeToString(key)+"\n"))
	if errors.Is(err, fs.ErrExist) { // another process is writing it
		return nil, fmt.Errorf("make wrapper key: %w", err)
	}
	if err == nil {
		err = renameNew(made, path)
	}
	if err != nil {
		_ = os.Remove(made) // it may not exist
		return nil, fmt.Errorf("make wrapper key: %w", err)
	}
	if err := durable.SyncDir(filepath.Dir(path)); err != nil {
		return nil, err
	}
	return newAEAD(key)
}

// renameNew gives a file its name unless there is one of that name.
func renameNew(from, to string) error {
	err := os.Link(from, to)
	switch {
	case err == nil:
		return os.Remove(from)
	case errors.Is(err, fs.ErrExist):
		return err
	}
	if _, err := os.Lstat(to); !errors.Is(err, fs.ErrNotExist) { // this file system has no links
		return errors.Join(fs.ErrExist, err)
	}
	return os.Rename(from, to)
}

// open reads the key file, and refuses one that others may read.
func (f KeyFile) open() (tink.AEAD, error) {
	file, err := os.OpenFile(string(f), os.O_RDONLY|syscall.O_NONBLOCK, 0) // opening a pipe would wait for its writer
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	if err := guarded(info); err != nil {
		return nil, fmt.Errorf("wrapper key %s: %w", f, err)
	}
	data, err := io.ReadAll(io.LimitReader(file, maxWrapperFile+1))
	if err != nil {
		return nil, err
	}
	defer clear(data)
	key, err := parseWrapperKey(data)
	if err != nil {
		return nil, fmt.Errorf("wrapper key %s: %w", f, err)
	}
	defer clear(key)
	return newAEAD(key)
}

// guarded refuses a key that others can read or change. A group may read one
// that root owns: that is how systemd hands credentials over.
func guarded(info os.FileInfo) error {
	if !info.Mode().IsRegular() {
		return errors.New("it is not a regular file")
	}
	allowed := os.FileMode(0o600)
	if st, ok := info.Sys().(*syscall.Stat_t); ok && st.Uid == 0 {
		allowed |= 0o040
	}
	if info.Mode().Perm()&^allowed != 0 {
		return fmt.Errorf("its mode %04o gives other users access to the key: run chmod 600 on it", info.Mode().Perm())
	}
	return nil
}

var errWrapperFile = errors.New("not a hexrd wrapper key (one line: hexrd-wrapper-key-1, then 32 bytes in base64). Repair the file, or set up a new one with `hexrd unseal add` or `hexrd recovery open`")

func parseWrapperKey(data []byte) ([]byte, error) {
	line, err := textfile.Decode(data)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errWrapperFile, err)
	}
	defer clear(line)
	text, ok := strings.CutPrefix(string(bytes.TrimSpace(line)), wrapperPrefix)
	if !ok || len(data) > maxWrapperFile {
		return nil, errWrapperFile
	}
	key, err := base64.StdEncoding.Strict().DecodeString(text)
	if err != nil || len(key) != wrapperKeySize || strings.ContainsAny(text, "\r\n") {
		return nil, errWrapperFile
	}
	return key, nil
}

// RefuseInside returns an error when keyFile lies inside dataDir: a backup of
// the data would hold the key to it. Symbolic links are followed.
func RefuseInside(keyFile, dataDir string) error {
	key, err := resolve(keyFile)
	if err != nil {
		return err
	}
	dir, err := resolve(dataDir)
	if err != nil {
		return err
	}
	if rel, err := filepath.Rel(dir, key); err == nil && rel != ".." && !strings.HasPrefix(rel, ".."+string(filepath.Separator)) {
		return fmt.Errorf("the wrapper key %s is inside the data directory, so a copy of the data would include its key: move it elsewhere", keyFile)
	}
	return nil
}

// resolve follows the links of the longest part of the path that exists.
func resolve(path string) (string, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	rest := ""
	for {
		real, err := filepath.EvalSymlinks(path)
		if err == nil {
			return filepath.Join(real, rest), nil
		}
		if !errors.Is(err, os.ErrNotExist) || path == filepath.Dir(path) {
			return "", err
		}
		rest = filepath.Join(filepath.Base(path), rest)
		path = filepath.Dir(path)
	}
}
