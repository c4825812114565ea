package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

const maxAdminAnswer = 1 << 20

// besideNode gives a command the flags, environment variables and config file of `hexrd start`, so that it finds this
// machine's node. Its help shows only the flags that locate the node, and those in alsoShown.
func besideNode(cmd *cobra.Command, alsoShown ...string) *cobra.Command {
	shown := append([]string{"config", "data-dir", "admin-socket"}, alsoShown...)
	var node pflag.FlagSet
	addNodeFlags(&node)
	node.VisitAll(func(f *pflag.Flag) { f.Hidden = !slices.Contains(shown, f.Name) })
	cmd.Flags().AddFlagSet(&node)
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		if err := fillFlags(cmd.Flags(), os.Environ()); err != nil {
			return usageError(err)
		}
		return nil
	}
	return cmd
}

func adminSocket(cmd *cobra.Command) string {
	return cmp.Or(cmd.Flag("admin-socket").Value.String(), filepath.Join(cmd.Flag("data-dir").Value.String(), "admin.sock"))
}

// askAdmin sends a request to the admin socket of this machine's node. in and out are JSON, or nil.
func askAdmin(cmd *cobra.Command, method, path string, in, out any) error {
	socket := adminSocket(cmd)
	dial := (&net.Dialer{}).DialContext
	c := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return dial(ctx, "unix", socket)
	}}}
	body, err := json.Marshal(in)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(cmd.Context(), method, "http://node"+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	resp, err := c.Do(req)
	if err != nil {
		return fmt.Errorf("no node answers on its admin socket %s: is it running? Run this on its machine, as its user, and with its --config or --data-dir: %w",
			socket, errors.Unwrap(err))
	}
	defer func() { _ = resp.Body.Close() }()
	answer, err := io.ReadAll(io.LimitReader(resp.Body, maxAdminAnswer))
	switch {
	case err != nil:
		return fmt.Errorf("read what the node answers: %w", err)
	case resp.StatusCode != http.StatusOK:
		return errors.New(strings.TrimSpace(string(answer)))
	case out == nil:
		return nil
	}
	return json.Unmarshal(answer, out)
}
