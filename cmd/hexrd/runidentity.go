package main

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/program"
)

// shareIdentity sets the environment variables with which a child calls the cluster as this process does. If it returns
// a stop function, this process must keep running beside the child, and call stop afterwards.
func shareIdentity(ctx context.Context, cmd *cobra.Command) (stop func(), err error) {
	if workloadSocket(cmd) != "" {
		return nil, nil
	}
	if err := exportFlags(cmd); err != nil || os.Getenv(client.CertFileEnv) != "" {
		return nil, err
	}
	c, err := dial(ctx, cmd)
	if err != nil {
		return nil, err
	}
	login, err := program.ServeLogin(ctx, c, cmd.ErrOrStderr())
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	// From here on this process uses the Workload API too, so that a run needs only one login.
	_ = cmd.Flag("bundle").Value.Set("")
	_ = os.Setenv(client.SocketEnv, login.Address()) // it fails only for an invalid name
	return func() { _, _ = login.Close(), c.Close() }, nil
}

// workloadSocket returns the address of the configured Workload API, if there is one.
func workloadSocket(cmd *cobra.Command) string {
	return cmp.Or(cmd.Flag("socket").Value.String(), os.Getenv(client.SocketEnv))
}

// exportFlags copies the connection flags to the environment. It makes paths absolute, since a child may change its directory.
func exportFlags(cmd *cobra.Command) (err error) {
	if addr := cmd.Flag("addr"); addr.Changed {
		err = os.Setenv(client.AddrEnv, addr.Value.String())
	}
	for flag, variable := range map[string]string{"cert": client.CertFileEnv, "key": client.KeyFileEnv, "bundle": client.CAFileEnv} {
		if file := cmp.Or(cmd.Flag(flag).Value.String(), os.Getenv(variable)); file != "" {
			file, absErr := filepath.Abs(file)
			err = errors.Join(err, absErr, os.Setenv(variable, file))
		}
	}
	return err
}
