package keyring

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hexrdev/hexrd/internal/fault"
	"github.com/hexrdev/hexrd/internal/uncached"
	"github.com/hexrdev/hexrd/internal/unsealkind"
	"github.com/hexrdev/hexrd/seal"
)

// Keys is the keyring that a node works with. Every change goes through it, so that the
// file always has all keys that are in use.
type Keys struct {
	file File
	ring *seal.Keyring
	mu   sync.Mutex // one change at a time

	usesKeyFile atomic.Bool // apart from mu, which a change holds while it waits for the disk
}

// Ring is the keyring in memory, for everything that does not change it.
func (k *Keys) Ring() *seal.Keyring { return k.ring }

// Install adds the keys of a keyring that came with a snapshot. They are on disk when it
// returns, and the rows that need them are written after that.
func (k *Keys) Install(exported []byte) error {
	other, err := seal.ImportKeyring(exported)
	if err == nil {
		err = k.change(func(r *seal.Keyring) error { return r.Merge(other) })
	}
	if err != nil {
		return fmt.Errorf("install keyring: %w", err)
	}
	return nil
}

// Scrub checks that the next start could read the keyring from the disk.
func (k *Keys) Scrub(ctx context.Context) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	_, err := k.file.Open()
	return errors.Join(err, uncached.Compare(ctx, k.file.path()))
}

// change makes a change on disk first, and then in memory: nothing is ever sealed with a
// key that a crash could take away.
func (k *Keys) change(do func(*seal.Keyring) error) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	clone := k.ring.Clone()
	if err := do(clone); err != nil {
		return err
	}
	fault.Point("keyring.changed")
	if err := seal.SaveKeyring(k.file.path(), k.file.Key, clone); err != nil {
		return fmt.Errorf("save keyring: %w", err)
	}
	fault.Point("keyring.saved")
	k.ring.Adopt(clone)
	return nil
}

// save writes the keyring under the node's key as that is now.
func (k *Keys) save() error { return k.change(func(*seal.Keyring) error { return nil }) }

// nodeKey is what the keyring's file is sealed with.
func (k *Keys) nodeKey() *seal.NodeKey {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.file.Key
}

func (k *Keys) setNodeKey(key *seal.NodeKey) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.file.Key = key
	k.usesKeyFile.Store(slices.ContainsFunc(key.Wrapped(), func(w seal.WrappedKey) bool { return unsealkind.IsKeyFile(w.Wrapper) }))
}

// UsesKeyFile reports whether a key file opens the node's key. It never blocks.
func (k *Keys) UsesKeyFile() bool { return k.usesKeyFile.Load() }
