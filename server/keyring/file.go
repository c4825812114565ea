package keyring

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/internal/fault"
	"github.com/hexrdev/hexrd/node"
	"github.com/hexrdev/hexrd/seal"
)

const (
	fileName = "keyring"
	// firstName is the keyring's name until its cluster's log has begun. A keyring under its
	// own name always belongs to a log, or to a cluster that admitted this node.
	firstName = fileName + ".first"
)

// New makes the keyring of a new cluster, with a random cluster ID.
func New() (*seal.Keyring, error) {
	var id [16]byte
	rand.Read(id[:])
	ring, err := seal.NewKeyring(id)
	if err != nil {
		return nil, fmt.Errorf("create keyring: %w", err)
	}
	return ring, nil
}

// File is where a node keeps its keyring: in its data directory, under the node's key.
type File struct {
	Dir string
	Key *seal.NodeKey
}

func (f File) path() string { return filepath.Join(f.Dir, fileName) }

// Exists reports whether there is a keyring. If the disk does not say, it reports true, so that none is replaced.
func (f File) Exists() bool {
	_, err := os.Stat(f.path())
	return !errors.Is(err, fs.ErrNotExist)
}

// Save writes the keyring of a cluster that admitted this node.
func (f File) Save(ring *seal.Keyring) error { return f.save(fileName, ring) }

func (f File) save(name string, ring *seal.Keyring) error {
	if err := seal.SaveKeyring(filepath.Join(f.Dir, name), f.Key, ring); err != nil {
		return fmt.Errorf("save keyring: %w", err)
	}
	fault.Point("keyring.made")
	return nil
}

// SaveFirst writes the keyring of a cluster that begins here, and calls beginLog to write
// the log that is sealed with it.
func (f File) SaveFirst(ring *seal.Keyring, beginLog func() error) error {
	if err := f.save(firstName, ring); err != nil {
		return err
	}
	if err := beginLog(); err != nil {
		return err
	}
	return f.FinishFirst()
}

// FinishFirst does the last step of SaveFirst, which is missing after a crash.
func (f File) FinishFirst() error {
	err := os.Rename(filepath.Join(f.Dir, firstName), f.path())
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("the data directory has a raft log but no keyring to decrypt it: %s", node.ComeBack)
	}
	if err == nil {
		err = durable.SyncDir(f.Dir)
	}
	if err != nil {
		return fmt.Errorf("save keyring: %w", err)
	}
	return nil
}

// Open reads the keyring.
func (f File) Open() (*Keys, error) {
	ring, err := seal.LoadKeyring(f.path(), f.Key)
	switch {
	case errors.Is(err, seal.ErrCorrupt), errors.Is(err, seal.ErrWrongNodeKey):
		return nil, fmt.Errorf("open keyring: %w: it is damaged: "+node.ComeBack, err)
	case errors.Is(err, seal.ErrFormat):
		return nil, fmt.Errorf("open keyring %s: %w: run a newer hexrd", f.path(), err)
	case err != nil:
		return nil, fmt.Errorf("open keyring: %w", err)
	}
	keys := &Keys{file: f, ring: ring}
	keys.setNodeKey(f.Key)
	return keys, nil
}
