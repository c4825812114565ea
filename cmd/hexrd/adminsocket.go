package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

const maxAdminAnswer = 1 << 20

func addAdminFlags(f *pflag.FlagSet) {
	f.String("data-dir", "/var/lib/hexrd", "the node's data directory")
	f.String("admin-socket", "", "the node's admin socket (default: admin.sock in the data directory)")
}

// askAdmin sends a request to the admin socket of this machine's node. in and out are JSON, or nil.
func askAdmin(cmd *cobra.Command, method, path string, in, out any) error {
	socket := cmd.Flag("admin-socket").Value.String()
	if socket == "" {
		socket = filepath.Join(cmd.Flag("data-dir").Value.String(), "admin.sock")
	}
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
		return fmt.Errorf("no node answers on its admin socket %s: is it running? Run this on its machine, as its user, and with its --data-dir or --admin-socket: %w",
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
