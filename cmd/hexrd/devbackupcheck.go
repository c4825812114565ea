package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"

	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/node"
	"github.com/hexrdev/hexrd/seal"
	"github.com/hexrdev/hexrd/server/keyring"
)

// nodeChecker is the dev.Checker for real nodes.
type nodeChecker struct{}

func (nodeChecker) CheckKeys(ctx context.Context, n dev.NodeFiles) error {
	_, err := openDevKeyring(ctx, n)
	return err
}

func (nodeChecker) CheckData(ctx context.Context, n dev.NodeFiles) error {
	keys, err := openDevKeyring(ctx, n)
	if err != nil {
		return err
	}
	stopped, err := node.OpenSurvivor(node.Config{ID: n.ID, Dir: n.DataDir, Address: n.ID, Keys: keys.Ring(), Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}
	_, err = stopped.Holdings(ctx) // replays the log, and reads every record
	return errors.Join(err, stopped.Close())
}

func openDevKeyring(ctx context.Context, n dev.NodeFiles) (*keyring.Keys, error) {
	sealed, err := seal.LoadNodeKey(filepath.Join(n.DataDir, keyring.NodeKeyName))
	if err != nil {
		return nil, err
	}
	// OpenOwnKeys also tries the key file's original path, which another machine lacks.
	if !slices.ContainsFunc(sealed.Keys, func(k seal.WrappedKey) bool {
		_, err = sealed.Unwrap(ctx, seal.KeyFile(n.KeyFile), k)
		return err == nil
	}) {
		return nil, fmt.Errorf("%s does not unseal it: %w", n.KeyFile, err)
	}
	own, err := keyring.OpenOwnKeys(ctx, keyring.NodeKeyFile{Dir: n.DataDir, Logger: slog.New(slog.DiscardHandler)}, []string{"file:" + n.KeyFile}, n.ID)
	if err != nil {
		return nil, err
	}
	return keyring.File{Dir: n.DataDir, Key: own.Node}.Open()
}
