package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auditing/archive"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/textfile"
)

func newAuditKeyCommand() *cobra.Command {
	cmd := clientCommand("key", "Print the public key that verifies checkpoints, archives and proofs", cobra.NoArgs,
		func(ctx context.Context, o output, c *client.Client, _ []string) error {
			resp, err := c.AuditCheckpoint(ctx, &hexrv1.CheckpointRequest{})
			if err != nil {
				return err
			}
			return o.one(map[string]string{"key": resp.GetKey()}, "%s", resp.GetKey())
		})
	cmd.Long = `Print the public key that verifies checkpoints, archives and proofs. The key never changes.
Give it to whoever verifies the audit log, through a channel other than the archive.`
	return cmd
}

func newAuditProveCommand() *cobra.Command {
	var from archiveFlags
	cmd := &cobra.Command{
		Use: "prove ROW", Short: "Print an inclusion proof for one access, without revealing other rows", Args: cobra.ExactArgs(1),
		Long: `Print an inclusion proof for one access: its audit row, a signed checkpoint, and the hashes that
link them (C2SP tlog-proof). ROW is the index shown by ` + "`hexrd audit query`" + `. The proof reveals nothing
about other rows. The recipient checks it with ` + "`hexrd audit verify-proof`" + ` and needs no access
to the cluster.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			index, err := strconv.ParseUint(args[0], 10, 64)
			if err != nil {
				return exit.Usagef("ROW must be the index of an audit row, such as 1234")
			}
			show := func(p audit.Proof) error {
				text, err := p.Marshal()
				if err != nil {
					return err
				}
				_, err = cmd.OutOrStdout().Write(text)
				return err
			}
			if from.place != "" {
				return from.read(cmd, func(ctx context.Context, whole, a *archive.Archive) error {
					if index >= a.Size && index < whole.Size {
						return errors.New("the witnesses have not signed this row yet: try again later")
					}
					p, err := a.Prove(ctx, index)
					if err != nil {
						return err
					}
					return show(p)
				})
			}
			return withClient(cmd, func(ctx context.Context, c *client.Client) error {
				resp, err := c.AuditCheckpoint(ctx, &hexrv1.CheckpointRequest{Prove: &index})
				if err != nil {
					return err
				}
				if resp.GetWitnesses() != "" && resp.GetCheckpoint() != resp.GetWitnessed() {
					cmd.PrintErrln("no witness has signed this row yet: try again later for a proof with their signatures")
				}
				return show(audit.Proof{Row: resp.GetRow(), Hashes: resp.GetProof(), Checkpoint: []byte(resp.GetCheckpoint())})
			})
		},
	}
	from.add(cmd)
	return cmd
}

func newAuditVerifyProofCommand() *cobra.Command {
	var key string
	var by witnessFlag
	cmd := &cobra.Command{
		Use: "verify-proof FILE", Short: "Verify a proof from `hexrd audit prove`, and show the access", Args: cobra.ExactArgs(1),
		Long: `Verify a proof from ` + "`hexrd audit prove`" + ` and show the access. This works offline and needs only
the log's public key, from ` + "`hexrd audit key`" + `. With --witnesses, the proof must also carry
the witnesses' signatures, which shows that no node forged it later.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			o := outputOf(cmd)
			text, err := textfile.ReadTrimmed(args[0])
			if err != nil {
				return exit.WrongUsage(err)
			}
			row, c, err := audit.VerifyProof(text, key, by.Witnesses)
			if err != nil {
				return fmt.Errorf("%s proves nothing: %w", args[0], err)
			}
			encoded, err := audit.AppendRow(nil, &row)
			if err != nil {
				return err
			}
			shown, err := hexrv1.ShowRow(encoded)
			if err != nil {
				return err
			}
			if !o.json {
				who := c.Origin() + " has signed"
				if by.file != "" {
					who += " and the witnesses have cosigned"
				}
				if _, err := fmt.Fprintf(o.w, "this access is one of the %d that %s. It happened at %s\n",
					c.Size, who, shown.GetTime().AsTime().Format(time.RFC3339)); err != nil {
					return err
				}
			}
			t := o.table(auditHead)
			auditRow(t, shown, false)
			return t.end()
		},
	}
	cmd.Flags().StringVar(&key, "log-key", "", "the log's public key, from 'hexrd audit key'")
	cmd.Flags().Var(&by, "witnesses", "policy file that lists witnesses and a quorum; their signatures are required")
	_ = cmd.MarkFlagRequired("log-key")
	return cmd
}
