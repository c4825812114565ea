package main

import (
	"cmp"
	"context"
	"errors"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/dev"
)

// enterDev gives this process an identity of this machine's dev cluster.
func enterDev(cmd *cobra.Command, as string) error {
	access, err := devAccess(cmd, devDir(), as, 0)
	if err != nil {
		return err
	}
	for _, variable := range access.Environment() {
		name, value, _ := strings.Cut(variable, "=")
		err = errors.Join(err, os.Setenv(name, value))
	}
	return err
}

// devAccess returns an identity of the dev cluster in dir. It starts the cluster if necessary.
func devAccess(cmd *cobra.Command, dir, id string, ttl time.Duration) (dev.Access, error) {
	control, err := findOrStart(cmd, dir)
	if err != nil {
		return dev.Access{}, err
	}
	return control.Access(cmd.Context(), id, ttl)
}

func findOrStart(cmd *cobra.Command, dir string) (*dev.Control, error) {
	ctx, cancel := context.WithTimeout(cmd.Context(), findTimeout)
	defer cancel()
	return dev.FindOrStart(ctx, dir, cmd.ErrOrStderr())
}

// devDir returns the dev cluster's directory, unless --dir names another.
func devDir() string { return cmp.Or(os.Getenv(dev.DirEnv), dev.DefaultDir()) }

// calledDevDir returns the dev cluster's directory if the command calls that cluster, and else "". The variable alone doesn't
// tell: a shell of `hexrd dev exec` still has it when flags lead to production. The identity does, since no other cluster accepts
// one of the dev cluster.
func calledDevDir(cmd *cobra.Command) string {
	dir, socket := os.Getenv(dev.DirEnv), cmp.Or(cmd.Flag("socket").Value.String(), os.Getenv(client.SocketEnv))
	if dir == "" || cmd.Flag("cert").Changed || !dev.Serves(dir, socket) {
		return ""
	}
	return dir
}

// isConfigured reports whether the environment or a flag says which cluster to call, or as whom.
func isConfigured(cmd *cobra.Command) bool {
	return os.Getenv(client.AddrEnv) != "" || os.Getenv(client.SocketEnv) != "" ||
		os.Getenv(client.CertFileEnv) != "" || os.Getenv(client.TokenFileEnv) != "" ||
		cmd.Flag("addr").Changed || cmd.Flag("socket").Changed || cmd.Flag("cert").Changed
}
