package main

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/process"
	"github.com/hexrdev/hexrd/internal/textfile"
	"github.com/hexrdev/hexrd/internal/unixsocket"
	"github.com/hexrdev/hexrd/seal"
	"github.com/hexrdev/hexrd/server"
	"github.com/hexrdev/hexrd/server/keyring"
	"github.com/hexrdev/hexrd/server/unseal"
)

func newRecoveryCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "recovery",
		Short: "Manage the recovery key, whose shares unseal a node as a last resort",
	}
	cmd.AddCommand(newRecoveryCreateCommand(), newRecoveryOpenCommand())
	return cmd
}

func newRecoveryCreateCommand() *cobra.Command {
	var shares, threshold int
	var replace bool
	cmd := &cobra.Command{
		Use:   "create",
		Short: "Generate the cluster's recovery key and print its shares once",
		Long: `Generate the cluster's recovery key and print its shares once. Give each share to a
different person. Any --threshold of them can unseal every node; fewer reveal nothing.

This process generates and splits the key. The cluster receives only the public key, and
each node wraps its own key with it. Run this on a node's machine, as the node's user.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			public, parts, err := seal.NewRecoveryKey(shares, threshold)
			if err != nil {
				return exit.WrongUsage(err)
			}
			var names []string
			if err := askAdmin(cmd, http.MethodGet, "/unseal", nil, &names); err != nil {
				return err
			}
			if !replace && slices.ContainsFunc(names, unseal.IsRecovery) {
				return errors.New("the cluster already has a recovery key. Use --replace to replace it; the old shares will not decrypt anything created after that")
			}
			// Print the shares first. Otherwise a connection that breaks here could leave a key whose shares nobody
			// has.
			for i, part := range parts {
				if _, err := fmt.Fprintf(cmd.OutOrStdout(), "# share %d of %d; any %d of them open the cluster's nodes, as %s\n%s\n",
					i+1, shares, threshold, unseal.Recovery(public), part); err != nil {
					return fmt.Errorf("not all shares were shown, and nothing was changed: %w", err)
				}
			}
			req := server.RecoveryRequest{PublicKey: public.String(), Shares: uint32(shares), Threshold: uint32(threshold), Replace: replace}
			if err := askAdmin(cmd, http.MethodPost, "/recovery", req, nil); err != nil {
				return fmt.Errorf("the cluster has not confirmed this key, so keep all older shares: %w", err)
			}
			if replace {
				cmd.PrintErrln("the old shares can still unseal a node while its `hexrd unseal list` shows their key: check every node")
			}
			return nil
		},
	}
	cmd.Flags().IntVar(&shares, "shares", 5, "number of shares to generate")
	cmd.Flags().IntVar(&threshold, "threshold", 3, "number of shares required to unseal")
	cmd.Flags().BoolVar(&replace, "replace", false, "replace the existing recovery key; its shares will not decrypt anything created afterwards")
	return besideNode(cmd)
}

func newRecoveryOpenCommand() *cobra.Command {
	var files []string
	cmd := &cobra.Command{
		Use:   "open",
		Short: "Unseal a stopped node's data directory with recovery key shares",
		Long: `Unseal a stopped node's data directory with recovery key shares. Name its new unsealers
with --unseal or in the --config file: they replace all previous ones. Then start the node as usual.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			log := slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), nil))
			names, _ := cmd.Flags().GetStringSlice("unseal")
			if len(names) == 0 { // before people type their shares
				return exit.WrongUsage(keyring.ErrNoUnsealer)
			}
			shares, err := readShares(files)
			if err != nil {
				return exit.WrongUsage(err)
			}
			dir := cmd.Flag("data-dir").Value.String()
			if err := process.CheckUser(dir); err != nil {
				return exit.WrongUsage(err)
			}
			if unixsocket.Listens(cmd.Context(), adminSocket(cmd)) {
				return errors.New("this node is running: use `hexrd unseal add`")
			}
			if err := (keyring.NodeKeyFile{Dir: dir, Logger: log}).Recover(cmd.Context(), shares, names); err != nil {
				return err
			}
			_, err = fmt.Fprintln(cmd.OutOrStdout(), "unsealed: restart the node")
			return err
		},
	}
	cmd.Flags().StringSliceVar(&files, "shares", nil, "files with recovery key shares, comma-separated; - reads standard input")
	_ = cmd.MarkFlagRequired("shares")
	return besideNode(cmd, "unseal")
}

// readShares reads files of one or more shares each.
func readShares(files []string) ([]seal.Share, error) {
	var shares []seal.Share
	for _, name := range files {
		text, err := readShareFile(name)
		if err != nil {
			return nil, err
		}
		some, err := seal.ParseShares(text)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		shares = append(shares, some...)
	}
	return shares, nil
}

func readShareFile(name string) (string, error) {
	f := os.Stdin // not /dev/stdin: under sudo that belongs to another user, and can't be opened again
	if name == "-" {
		endBySignal()
	} else {
		var err error
		if f, err = os.Open(name); err != nil {
			return "", err
		}
		defer func() { _ = f.Close() }()
	}
	text, err := textfile.ReadAll(f)
	return string(withoutPasteMarks(text)), err
}
