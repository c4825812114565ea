package keyring

import (
	"context"
	"slices"

	"github.com/hexrdev/hexrd/seal"
	"github.com/hexrdev/hexrd/server/unseal"
)

// resolve replaces a KMS alias with its key. The node lists a new unsealer under that name, because an alias can be moved.
func resolve(ctx context.Context, u unseal.Unsealer) (unseal.Unsealer, error) {
	ctx, cancel := context.WithTimeout(ctx, unsealTimeout)
	defer cancel()
	return u.Resolve(ctx)
}

// hasKeyOfAlias reports whether name is an alias that one of the keys may have been added as.
func hasKeyOfAlias(keys []seal.WrappedKey, name string) bool {
	u, err := unseal.Parse(name)
	return err == nil && slices.ContainsFunc(keys, func(k seal.WrappedKey) bool { return u.MayResolveTo(k.Wrapper) })
}

// listedNames resolves the aliases among names, except those that an earlier release listed as they are.
func listedNames(ctx context.Context, keys []seal.WrappedKey, names []string) ([]string, error) {
	names = slices.Clone(names)
	for i, name := range names {
		if u, err := unseal.Parse(name); err == nil && !has(keys, name) {
			if u, err = resolve(ctx, u); err != nil {
				return nil, err
			}
			names[i] = u.Name
		}
	}
	return names, nil
}
