package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/hexrdev/hexrd/internal/unixsocket"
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
	answer, err := openAdmin(cmd.Context(), adminSocket(cmd), method, path, in)
	if err != nil {
		return err
	}
	defer func() { _ = answer.Close() }()
	if out == nil {
		return nil
	}
	return json.NewDecoder(io.LimitReader(answer, maxAdminAnswer)).Decode(out)
}

// openAdmin sends a request to an admin socket, and returns the body of the answer.
func openAdmin(ctx context.Context, socket, method, path string, in any) (io.ReadCloser, error) {
	var body io.Reader
	if in != nil {
		data, err := json.Marshal(in)
		if err != nil {
			return nil, err
		}
		body = bytes.NewReader(data)
	}
	req, err := http.NewRequestWithContext(ctx, method, "http://node"+path, body)
	if err != nil {
		return nil, err
	}
	resp, err := unixsocket.Transport(socket).RoundTrip(req)
	if err != nil {
		return nil, fmt.Errorf("no node answers on its admin socket %s: is it running? Run this on its machine, as its user, and with its --config or --data-dir: %w", socket, err)
	}
	if resp.StatusCode != http.StatusOK {
		defer func() { _ = resp.Body.Close() }()
		text, err := io.ReadAll(io.LimitReader(resp.Body, maxAdminAnswer))
		return nil, errors.Join(errors.New(strings.TrimSpace(string(text))), err)
	}
	return resp.Body, nil
}
