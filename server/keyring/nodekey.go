package keyring

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/hexrdev/hexrd/internal/datadir"
	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/internal/unsealkind"
	"github.com/hexrdev/hexrd/node"
	"github.com/hexrdev/hexrd/seal"
	"github.com/hexrdev/hexrd/server/unseal"
)

// NodeKeyName is the file in a node's data directory.
const NodeKeyName = "node-key"

const (
	// unsealTimeout bounds one question to a KMS. The kernel bounds those to a TPM.
	unsealTimeout  = 10 * time.Second
	maxUnsealPause = 30 * time.Second
)

// ErrNoUnsealer refuses to make a node key that nothing would open.
var ErrNoUnsealer = unsealkind.NotChosen(`--unseal, HEXRD_UNSEAL or "unseal" in the config file`)

// usualKeyFile was the default of --unseal up to 0.10.0. So a node whose key file was moved there needs no setting.
const usualKeyFile = "file:/etc/hexrd/wrapper.key"

// NodeKeyFile is where a node's key lies: in its data directory, wrapped once by each unsealer.
// Any one of them opens it.
type NodeKeyFile struct {
	Dir    string
	Logger *slog.Logger
}

func (f NodeKeyFile) path() string { return filepath.Join(f.Dir, NodeKeyName) }

// Exists reports whether there is a node key. If the disk does not say, it reports true, so that none is replaced.
func (f NodeKeyFile) Exists() bool {
	_, err := os.Stat(f.path())
	return !errors.Is(err, fs.ErrNotExist)
}

// Create makes the key of a new node, and has each unsealer of these names wrap it. It waits for
// those behind a network until ctx ends.
func (f NodeKeyFile) Create(ctx context.Context, names []string) (*seal.NodeKey, error) {
	if len(names) == 0 {
		return nil, ErrNoUnsealer
	}
	key, err := seal.NewNodeKey()
	if err != nil {
		return nil, err
	}
	keys, err := f.wrapAll(ctx, key, names)
	if err != nil {
		return nil, err
	}
	key = key.WithWrapped(keys)
	return key, f.save(key)
}

func (f NodeKeyFile) wrapAll(ctx context.Context, key *seal.NodeKey, names []string) (keys []seal.WrappedKey, err error) {
	for _, name := range names {
		u, err := unseal.ParseFor(name, f.Dir)
		if err != nil {
			return nil, err
		}
		var wrapped seal.WrappedKey
		err = f.retry(ctx, func() (later bool, err error) {
			wrapped, err = f.wrapAndCheck(ctx, u, key)
			return u.Remote, err
		})
		if err != nil {
			return nil, err
		}
		keys = append(keys, wrapped)
	}
	return keys, nil
}

// wrapAndCheck has a new unsealer wrap the key and open it again, since a KMS may allow encryption and refuse decryption.
// It can't check a recovery key, which needs its shares.
func (f NodeKeyFile) wrapAndCheck(ctx context.Context, u unseal.Unsealer, key *seal.NodeKey) (seal.WrappedKey, error) {
	u, err := resolve(ctx, u)
	if err != nil {
		return seal.WrappedKey{}, err
	}
	wrapped, err := wrap(ctx, u, key)
	if err != nil || unseal.IsRecovery(u.Name) {
		return wrapped, err
	}
	return wrapped, f.check(ctx, key, wrapped)
}

// check has an unsealer open what it wrapped.
func (f NodeKeyFile) check(ctx context.Context, key *seal.NodeKey, k seal.WrappedKey) error {
	ctx, cancel := context.WithTimeout(ctx, unsealTimeout)
	defer cancel()
	by, err := unseal.ParseFor(k.Wrapper, f.Dir)
	if err != nil {
		return err
	}
	if err := key.IsIn(ctx, by, k); err != nil {
		return fmt.Errorf("%s cannot unseal this node: %w", k.Wrapper, err)
	}
	return nil
}

func (f NodeKeyFile) save(key *seal.NodeKey) error {
	if err := key.Save(f.path()); err != nil {
		return fmt.Errorf("save node key: %w", err)
	}
	return nil
}

// Open opens the node's key with the first unsealer that works. It tries names first, then the unsealers listed in the file. If
// all fail and one of them is remote, it retries until ctx ends.
func (f NodeKeyFile) Open(ctx context.Context, names []string) (*seal.NodeKey, error) {
	file, err := f.load()
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if !has(file.Keys, name) && !hasKeyOfAlias(file.Keys, name) {
			f.Logger.Warn("--unseal names an unsealer that is not in `hexrd unseal list`; add it with `hexrd unseal add`, or remove it from --unseal", "unsealer", name)
		}
	}
	var key *seal.NodeKey
	err = f.retry(ctx, func() (later bool, err error) {
		key, later, err = f.try(ctx, names)
		return later, err
	})
	return key, err
}

func has(keys []seal.WrappedKey, name string) bool {
	return slices.ContainsFunc(keys, func(k seal.WrappedKey) bool { return k.Wrapper == name })
}

func (f NodeKeyFile) load() (seal.SealedNodeKey, error) {
	if err := datadir.CheckFormat(f.Dir); err != nil {
		return seal.SealedNodeKey{}, err
	}
	file, err := seal.LoadNodeKey(f.path())
	switch {
	case errors.Is(err, fs.ErrNotExist):
		err = fmt.Errorf("the data directory has a node's files but no %s to decrypt them: %s", NodeKeyName, node.ComeBack)
	case errors.Is(err, seal.ErrCorrupt):
		err = fmt.Errorf("open node key: %w: it is damaged: "+node.ComeBack, err)
	case errors.Is(err, seal.ErrFormat):
		err = fmt.Errorf("open node key: %w: run a newer hexrd", err)
	}
	return file, err
}

// try asks each unsealer once. later reports that one may open the key another time.
func (f NodeKeyFile) try(ctx context.Context, names []string) (key *seal.NodeKey, later bool, err error) {
	file, err := f.load() // `hexrd recovery open` may have replaced it since the last try
	if err != nil {
		return nil, false, err
	}
	errs := []error{errors.New("cannot unseal this node")}
	for _, name := range candidates(names, file.Keys) {
		u, err := unseal.ParseFor(name, f.Dir)
		if err == nil {
			key, err = unwrap(ctx, u, file)
		}
		if err == nil {
			return key, false, nil
		}
		errs, later = append(errs, err), later || u.Remote
	}
	errs = append(errs, errors.New("restore one of these unsealers, or run `hexrd recovery open` with the recovery key's shares"))
	return nil, later, errors.Join(errs...)
}

// candidates returns the unsealers that may open a node's key: the configured ones, and then those that have wrapped it.
func candidates(configured []string, keys []seal.WrappedKey) []string {
	names := slices.Clone(configured)
	for _, k := range keys {
		if !slices.Contains(names, k.Wrapper) && !unseal.IsRecovery(k.Wrapper) {
			names = append(names, k.Wrapper)
		}
	}
	if len(configured) == 0 && slices.ContainsFunc(names, unsealkind.IsKeyFile) && !slices.Contains(names, usualKeyFile) {
		names = append(names, usualKeyFile)
	}
	return names
}

// retry tries until it succeeds, fails for good, or ctx ends.
func (f NodeKeyFile) retry(ctx context.Context, try func() (later bool, err error)) error {
	for pause := time.Second; ; pause = min(2*pause, maxUnsealPause) {
		later, err := try()
		if err == nil || !later {
			return err
		}
		f.Logger.Warn("cannot unseal this node yet; will retry", "error", err, "pause", pause.String())
		if !sleep.For(ctx, pause) {
			return errors.Join(ctx.Err(), err)
		}
	}
}

func wrap(ctx context.Context, u unseal.Unsealer, key *seal.NodeKey) (seal.WrappedKey, error) {
	ctx, cancel := context.WithTimeout(ctx, unsealTimeout)
	defer cancel()
	wrapped, err := key.Wrap(ctx, u.Name, u)
	if err != nil {
		return seal.WrappedKey{}, fmt.Errorf("%s: %w", u.Name, err)
	}
	return wrapped, nil
}

// unwrap opens the node's key with what one unsealer, or one of its kind, has wrapped.
func unwrap(ctx context.Context, u unseal.Unsealer, file seal.SealedNodeKey) (*seal.NodeKey, error) {
	ctx, cancel := context.WithTimeout(ctx, unsealTimeout)
	defer cancel()
	err := errors.New("not one of this node's unsealers")
	for _, k := range file.Keys {
		if !unseal.SameKind(k.Wrapper, u.Name) {
			continue
		}
		var key *seal.NodeKey
		if key, err = file.Unwrap(ctx, u, k); err == nil {
			return key, nil
		}
	}
	return nil, fmt.Errorf("%s: %w", u.Name, err)
}

// Recover opens the node's key with shares of the recovery key, and replaces it with one that the unsealers of these names open.
// The node seals its files with the new key when it next runs. From then on the earlier unsealers open nothing, not even with an old
// copy of this file. A key that is itself such a replacement stays.
func (f NodeKeyFile) Recover(ctx context.Context, shares []seal.Share, names []string) error {
	file, err := f.load()
	if err != nil {
		return err
	}
	key, by, err := openWithShares(ctx, file, shares)
	if errors.Is(err, errOtherShares) {
		return explainOtherShares(file)
	}
	if err == nil && !key.Replaces() { // else the files still need the key before it, and a key remembers only one
		key, err = key.Replacement()
	}
	if err != nil {
		return err
	}
	keys, err := f.wrapAll(ctx, key, append(slices.Clip(names), by.Wrapper))
	if err != nil {
		return err
	}
	return f.save(key.WithWrapped(keys))
}

var errOtherShares = errors.New("the shares belong to a different recovery key")

// explainOtherShares names the node's recovery key, which need not be the cluster's latest.
func explainOtherShares(file seal.SealedNodeKey) error {
	i := slices.IndexFunc(file.Keys, func(k seal.WrappedKey) bool { return unseal.IsRecovery(k.Wrapper) })
	if i < 0 {
		return errors.New("this node has no recovery key, so no shares open it. It may not have run since `hexrd recovery create`")
	}
	return fmt.Errorf("%w: this node needs the shares of %s. If it has not run since `hexrd recovery create --replace`, use the previous shares. "+
		"After a restore, use those from the time of the backup", errOtherShares, file.Keys[i].Wrapper)
}

// openWithShares also returns how the recovery key has wrapped the key.
func openWithShares(ctx context.Context, file seal.SealedNodeKey, shares []seal.Share) (*seal.NodeKey, seal.WrappedKey, error) {
	public, opened, err := seal.JoinShares(shares)
	if err != nil {
		return nil, seal.WrappedKey{}, err
	}
	i := slices.IndexFunc(file.Keys, func(k seal.WrappedKey) bool { return k.Wrapper == unseal.Recovery(public) })
	if i < 0 {
		return nil, seal.WrappedKey{}, errOtherShares
	}
	key, err := file.Unwrap(ctx, opened, file.Keys[i])
	if err != nil {
		return nil, seal.WrappedKey{}, fmt.Errorf("recovery key: %w", err)
	}
	return key, file.Keys[i], nil
}
