package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/program"
	"github.com/hexrdev/hexrd/internal/dev"
)

var notInNames = regexp.MustCompile(`[^A-Za-z0-9._-]`)

// directoryAgent returns the dev cluster's agent for a program that declares none. It is named after the working
// directory, so that two projects don't overwrite each other's variables. A name that had to be changed or shortened
// gets a checksum, which keeps such names apart and fits an agent's 63 characters.
func directoryAgent() string {
	dir, _ := os.Getwd()
	name := filepath.Base("/" + dir)
	if valid := fmt.Sprintf("%.54s", notInNames.ReplaceAllString(name, "-")); valid != name {
		name = fmt.Sprintf("%s-%08x", valid, crc32.ChecksumIEEE([]byte(name)))
	}
	return "dev/" + name
}

// enterDev makes this process an agent of this machine's dev cluster, if --as asks for one, or nothing says which
// cluster to call.
func enterDev(cmd *cobra.Command, as string, command []string) error {
	configured := isConfigured(cmd)
	switch {
	case configured && as == "":
		return nil
	case configured && calledDevDir(cmd) == "":
		return usageError(errors.New("--as works only with the dev cluster; here the SPIFFE Workload API determines the program's identity"))
	}
	if as == "" {
		why := "as declared by @hexr_agent"
		if as = program.DeclaredAgent(command); as == "" {
			as, why = directoryAgent(), "named after this directory"
		}
		cmd.PrintErrf("hexrd: running as agent %s, %s\n", as, why)
	}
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
	ctx, cancel := context.WithTimeout(cmd.Context(), findTimeout)
	defer cancel()
	control, err := dev.FindOrStart(ctx, dir, cmd.ErrOrStderr())
	if err != nil {
		return dev.Access{}, err
	}
	return control.Access(ctx, id, ttl)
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
