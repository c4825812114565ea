package keyring

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/node/nodepb"
	"github.com/hexrdev/hexrd/seal"
	"github.com/hexrdev/hexrd/server/unseal"
)

var errNothingOpens = refusal.New(codes.FailedPrecondition, "NO_RECOVERY_KEY",
	"a backup could not be decrypted without this node's machine: run `hexrd recovery create` on any node, or add a KMS with `hexrd unseal add`")

var errNoKMS = refusal.New(codes.FailedPrecondition, "KMS_FAILED",
	"the KMS failed to wrap the backup's key: run `hexrd unseal test` on a node to see why. With a recovery key, backups do not need a KMS")

var backupAD = []byte("hexrd backup 1")

// SealForBackup writes the cluster's keyring into a backup's header, under a key that is made for this
// backup. The recovery key wraps it, and so do the node's KMS keys that open it or are in Unseal. Key files and TPMs don't: they are
// gone with their machine. A KMS that does not answer is left out, if another one or the recovery key is there.
//
// The active keys of ring stay active in the restored cluster. The node's current keys are merged in, to open all that the backup
// holds.
func (u *Unsealing) SealForBackup(ctx context.Context, h *nodepb.BackupHeader, ring *seal.Keyring) error {
	key, err := seal.NewNodeKey()
	if err != nil {
		return err
	}
	var wrapped []seal.WrappedKey
	none := errNothingOpens
	own := u.Keys.nodeKey()
	for _, k := range u.opensBackups(own) {
		w, err := u.wrapForBackup(ctx, own, key, k)
		if err != nil {
			u.Logger.Warn("an unsealer will not be able to decrypt this backup; repair it, or remove it with `hexrd unseal remove`",
				"unsealer", k.Wrapper, "error", err)
			none = errNoKMS
			continue
		}
		wrapped = append(wrapped, w)
	}
	if len(wrapped) == 0 {
		return none
	}
	if err := ring.Merge(u.Keys.Ring()); err != nil {
		return err
	}
	exported, err := ring.Export()
	if err != nil {
		return err
	}
	defer clear(exported)
	if h.Keyring, err = key.Seal(exported, backupAD); err != nil {
		return err
	}
	h.Key, err = key.WithWrapped(wrapped).Marshal()
	return err
}

// opensBackups returns the unsealers that are not tied to one machine: the recovery key and KMS keys.
func (u *Unsealing) opensBackups(own *seal.NodeKey) (keys []seal.WrappedKey) {
	if public := u.Store.State().Keys.GetRecoveryKey(); len(public) > 0 {
		keys = append(keys, seal.WrappedKey{Wrapper: unseal.Recovery(seal.RecoveryKey(public))})
	}
	for _, k := range own.Wrapped() {
		if by, err := unseal.Parse(k.Wrapper); err == nil && by.Remote {
			keys = append(keys, k)
		}
	}
	return keys
}

// wrapForBackup has one of opensBackups wrap a backup's key. Nothing authenticates the names in the node key's file, so a KMS key
// that is named only there must first open the node's own key.
func (u *Unsealing) wrapForBackup(ctx context.Context, own, backup *seal.NodeKey, k seal.WrappedKey) (seal.WrappedKey, error) {
	by, err := unseal.Parse(k.Wrapper)
	if err != nil {
		return seal.WrappedKey{}, err
	}
	if unseal.IsRecovery(by.Name) || u.isConfigured(ctx, by.Name) {
		return wrap(ctx, by, backup)
	}
	if by, err = resolve(ctx, by); err != nil { // an alias would pass the check with any key of its account
		return seal.WrappedKey{}, err
	}
	if err := u.file.check(ctx, own, seal.WrappedKey{Wrapper: by.Name, Wrapped: k.Wrapped}); err != nil {
		return seal.WrappedKey{}, err
	}
	return wrap(ctx, by, backup)
}

// isConfigured reports whether the `unseal` setting names a KMS key, or an alias that points to it.
func (u *Unsealing) isConfigured(ctx context.Context, name string) bool {
	return slices.ContainsFunc(u.Unseal, func(setting string) bool {
		by, err := unseal.Parse(setting)
		if err == nil && by.MayResolveTo(name) {
			by, err = resolve(ctx, by)
		}
		return err == nil && by.Name == name
	})
}

// Opener is what opens a backup: shares of the recovery key, or else any one of these unsealers.
type Opener struct {
	Shares    []seal.Share
	Unsealers []string
}

// Open returns the keyring in a backup's header.
func (o Opener) Open(ctx context.Context, h *nodepb.BackupHeader) (*seal.Keyring, error) {
	sealed, err := seal.ParseNodeKey(h.GetKey())
	if err != nil {
		return nil, fmt.Errorf("the backup's key: %w", err)
	}
	var key *seal.NodeKey
	if len(o.Shares) > 0 {
		key, _, err = openWithShares(ctx, sealed, o.Shares)
	} else {
		key, err = openWithAny(ctx, sealed, o.Unsealers)
	}
	if errors.Is(err, errOtherShares) {
		err = fmt.Errorf("%w: use those that were current when the backup was taken", err)
	}
	if err != nil {
		return nil, fmt.Errorf("%w; this backup can be decrypted with %s", err, describe(sealed.Keys))
	}
	exported, err := key.Open(h.GetKeyring(), backupAD)
	if err != nil {
		return nil, fmt.Errorf("the backup's keyring: %w", err)
	}
	defer clear(exported)
	return seal.ImportKeyring(exported)
}

func openWithAny(ctx context.Context, sealed seal.SealedNodeKey, names []string) (*seal.NodeKey, error) {
	errs := []error{errors.New("pass --shares, or a KMS key in --unseal that can decrypt the backup")}
	for _, name := range names {
		by, err := unseal.Parse(name)
		if err == nil && by.Remote {
			var key *seal.NodeKey
			if key, err = unwrap(ctx, by, sealed); err == nil {
				return key, nil
			}
		}
		errs = append(errs, err)
	}
	return nil, errors.Join(errs...)
}

// describe tells people what opens a key.
func describe(keys []seal.WrappedKey) string {
	all := make([]string, 0, len(keys))
	for _, k := range keys {
		how := "--unseal "
		if unseal.IsRecovery(k.Wrapper) {
			how = "--shares of "
		}
		all = append(all, how+k.Wrapper)
	}
	return strings.Join(all, ", or with ")
}
