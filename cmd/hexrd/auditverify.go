package main

import (
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auditing/archive"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auditing/auditreview"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/progress"
)

func newAuditVerifyCommand() *cobra.Command {
	var seen, since, witnessedAfter string
	var missing bool
	var archived archiveFlags
	cmd := &cobra.Command{
		Use:   "verify",
		Short: "Recompute the audit tree and compare the roots of all nodes",
		Long: `Recompute the audit log's Merkle tree locally from all rows, and compare its root with the
root that each node reports. Any difference is a failure.

--checkpoint takes a file saved from ` + "`hexrd audit checkpoint`" + ` and proves that no row up to
it was changed or lost. A majority of the members at that time must have signed it.

--archive verifies all rows of an archive without contacting a node. It checks the log's
signature, but not the members' signatures. With --witnesses, it fails unless the witnesses
have signed a row from the last two hours (see --witnessed-after).

With --archive, --since verifies only the rows from that time on, and says which rows it did
not read. It fails if the archive has no such row. --checkpoint and --witnesses still work,
because the archive's tree proves them without the older rows.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			o := outputOf(cmd)
			after, err := parseTime(witnessedAfter)
			if err != nil {
				return exit.WrongUsage(err)
			}
			if after == nil || cmd.Flags().Changed("witnessed-after") && archived.witnesses.file == "" {
				return exit.Usagef("--witnessed-after takes a time and requires --witnesses")
			}
			if since != "" && archived.place == "" {
				return exit.Usagef("--since requires --archive; leave it out to verify all rows that the nodes have")
			}
			from, err := parseRowTime(since)
			if err != nil {
				return exit.WrongUsage(err)
			}
			line := progressLine(cmd)
			v := &auditreview.Verification{AllowMissing: missing, Progress: verifiedRows(line), Since: from}
			if seen != "" {
				if err := v.Load(seen); err != nil {
					return err
				}
			}
			if archived.place != "" {
				return archived.read(cmd, func(ctx context.Context, whole, trusted *archive.Archive) error {
					err := v.VerifyArchive(ctx, whole, archived.key)
					if err == nil {
						err = whole.VerifyEntries(ctx, v.First)
					}
					line.Clear()
					if err != nil {
						return err
					}
					if trusted == whole {
						return showVerifiedArchive(o, whole, v, time.Time{})
					}
					until, err := auditreview.WitnessedUntil(ctx, trusted, archived.witnesses.Witnesses)
					if err != nil {
						return err
					}
					if until.Before(after.AsTime()) { // a forger could keep an old signature, and rewrite or drop all that came later
						return fmt.Errorf("witnesses have signed the archive only up to %s: check why they or the "+
							"archiver stopped. To verify an old archive, set --witnessed-after", local(until))
					}
					return showVerifiedArchive(o, whole, v, until)
				})
			}
			err = withClient(cmd, func(ctx context.Context, c *client.Client) error { return v.VerifyCluster(ctx, c) })
			line.Clear()
			if err != nil {
				return err
			}
			return showVerified(o, v)
		},
	}
	archived.add(cmd)
	cmd.Flags().StringVar(&since, "since", "", "with --archive: "+sinceUsage)
	cmd.Flags().StringVar(&witnessedAfter, "witnessed-after", "2h", "with --witnesses: require a signed row newer than this time: "+timeUsage)
	cmd.Flags().StringVar(&seen, "checkpoint", "", "file with a signed checkpoint that you saved earlier")
	cmd.Flags().BoolVar(&missing, "allow-missing", false, "do not fail if a node reports no root")
	return cmd
}

// parseRowTime returns the time that a query with this --since would start at, in Unix nanoseconds. It returns 0 for an empty text.
func parseRowTime(since string) (int64, error) {
	at, err := parseTime(since)
	if err != nil {
		return 0, err
	}
	q, err := (&hexrv1.QueryRequest{Since: at}).Query()
	return q.Since, err
}

// verifiedRows shows the progress of an audit log's verification.
func verifiedRows(line *progress.Line) func(done, total uint64) {
	return func(done, total uint64) { line.Showf("verifying: %d of %d audit rows", done, total) }
}

func showVerified(o output, v *auditreview.Verification) error {
	slices.Sort(v.Agree)
	if o.json {
		return o.object(map[string]any{
			"size": v.Now.Size, "root": hex.EncodeToString(v.Now.Root[:]), "first": v.First,
			"cluster_id": hex.EncodeToString(v.Now.Cluster[:]), "nodes": v.Agree, "missing": v.Absent,
			"checkpoint_signers": v.Signers,
		})
	}
	if v.Before != nil {
		if _, err := fmt.Fprintf(o.w, "the checkpoint of %d rows, signed by %d of %d members %s, matches the log\n",
			v.Before.Size, len(v.Signers), v.Members, v.Signers); err != nil {
			return err
		}
	}
	if v.First > 0 {
		if _, err := fmt.Fprintf(o.w, "the nodes removed the rows before %d; they are in an archive\n", v.First); err != nil {
			return err
		}
	}
	_, err := fmt.Fprintf(o.w, "verified %d rows; root %x; %d nodes agree %s\n", v.Now.Size-v.First, v.Now.Root, len(v.Agree), v.Agree)
	return err
}

// showVerifiedArchive takes the time up to which witnesses vouch for it; zero: none were named.
func showVerifiedArchive(o output, a *archive.Archive, v *auditreview.Verification, witnessedUntil time.Time) error {
	if o.json {
		result := map[string]any{"size": a.Size, "root": hex.EncodeToString(a.Root[:]), "origin": a.Origin(), "first": v.First}
		if !witnessedUntil.IsZero() {
			result["witnessed"], result["witnessed_until"] = a.Witnessed.Size, witnessedUntil.UTC()
		}
		return o.object(result)
	}
	if !witnessedUntil.IsZero() {
		if _, err := fmt.Fprintf(o.w, "witnesses signed the first %d rows, up to %s; the other %d have only the log's signature\n",
			a.Witnessed.Size, local(witnessedUntil), a.Size-a.Witnessed.Size); err != nil {
			return err
		}
	}
	if v.Before != nil {
		if _, err := fmt.Fprintf(o.w, "the checkpoint of %d rows matches the log\n", v.Before.Size); err != nil {
			return err
		}
	}
	if v.First > 0 {
		_, err := fmt.Fprintf(o.w, "did not read the rows before %d; to verify them too, leave out --since\n"+
			"verified the last %d of the %d rows that %s has signed; root %x\n", v.First, a.Size-v.First, a.Size, a.Origin(), a.Root)
		return err
	}
	_, err := fmt.Fprintf(o.w, "verified all %d rows that %s has signed; root %x\n", a.Size, a.Origin(), a.Root)
	return err
}
