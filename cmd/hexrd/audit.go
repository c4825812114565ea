package main

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/types/known/timestamppb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auditing/auditreview"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
)

func newAuditCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "audit", Short: "Query, verify and export the audit log"}
	for _, sub := range []*cobra.Command{
		newAuditQueryCommand(), newAuditTailCommand(), newAuditSummaryCommand(), newAuditShipCommand(), newAuditVerifyCommand(),
		newAuditCheckpointCommand(), newAuditArchiveCommand(), newAuditProveCommand(), newAuditKeyCommand(),
	} {
		cmd.AddCommand(needs(caller.Auditor, sub))
	}
	cmd.AddCommand(needsExplicit(caller.Witness, newAuditWitnessCommand()), newAuditVerifyProofCommand())
	return cmd
}

const (
	timeUsage   = "a duration before now (1h, 7d), local time (2026-11-01, 2026-11-01 14:30:00) or RFC 3339"
	callerUsage = "a person's email address, " + subjectUsage
	sinceUsage  = "only rows at or after this time: " + timeUsage
	untilUsage  = "only rows before this time, written as for --since; a date means the start of that day"
)

const auditPageRows = 1000

const auditHead = "INDEX\tTIME\tNODE\tCALLER\tOPERATION\tPATH\tSCOPE\tOUTCOME\tVERSION\tDETAIL"

// auditRow prints a row. JSON has the recorded detail, which the row's hash covers.
func auditRow(t *table, r *hexrv1.AuditRow, dev bool) {
	t.row(r, r.GetIndex(), when(r.GetTime()), r.GetNode(), callerText(r.GetCaller(), r.GetTakenFor()), r.GetOperation(), r.GetPath(),
		shortScope(r.GetScope()), r.GetOutcome(), r.GetVersion(), described(r, dev).GetDetail())
}

// described is auditreview.Describe for a dev cluster. It leaves the rows of other clusters and of archives unchanged.
func described(r *hexrv1.AuditRow, dev bool) *hexrv1.AuditRow {
	if !dev {
		return r
	}
	return auditreview.Describe(r)
}

// callerText shows a caller with the identity that a rule gave it, if any.
func callerText(caller, takenFor string) string {
	if takenFor == "" {
		return caller
	}
	return caller + " as " + takenFor
}

func newAuditQueryCommand() *cobra.Command {
	req := &hexrv1.QueryRequest{PageSize: auditPageRows}
	var since, until, subject string
	var limit int
	var archived archiveFlags
	cmd := &cobra.Command{
		Use: "query", Short: "List audit rows", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var err error
			req.Caller = subject
			req.Since, req.Until, err = parseRange(cmd, since, until)
			if err := errors.Join(err, checkQuery(req)); err != nil {
				return exit.WrongUsage(err)
			}
			return archived.query(cmd, req, func(rows iter.Seq2[*hexrv1.AuditRow, error]) error {
				return showRows(outputOf(cmd), rows, limit, calledDevDir(cmd) != "")
			})
		},
	}
	archived.add(cmd)
	f := cmd.Flags()
	f.StringVar(&since, "since", "", sinceUsage)
	f.StringVar(&until, "until", "", untilUsage)
	f.StringVar(&subject, "caller", "", callerUsage)
	f.StringVar(&req.Path, "path", "", "full path of a secret, such as api-keys/openai; a prefix matches only list calls for that prefix")
	f.StringVar(&req.Outcome, "outcome", "", "granted, denied, not_found, ...")
	f.StringVar(&req.Operation, "operation", "", "get, put, member.join, ...")
	f.IntVar(&limit, "limit", 0, "maximum number of rows, oldest first; 0 means no limit")
	return cmd
}

// showRows prints a page at a time, since a table holds its rows to align them. It also prints the rows before an error.
func showRows(o output, rows iter.Seq2[*hexrv1.AuditRow, error], limit int, dev bool) error {
	t := o.table(auditHead)
	n := 0
	for r, err := range rows {
		if err != nil {
			if n > 0 { // a header without rows would look like an empty answer
				_ = t.end()
			}
			return err
		}
		auditRow(t, r, dev)
		if n++; n%auditPageRows == 0 {
			t.err = t.end()
		}
		if t.err != nil || n == limit {
			break
		}
	}
	return t.end()
}

// parseTime takes a time without a zone for local time, as tables show it. A day stands for its beginning.
func parseTime(s string) (*timestamppb.Timestamp, error) { return parseTimeAt(s, time.Now()) }

func parseTimeAt(s string, now time.Time) (*timestamppb.Timestamp, error) {
	if s == "" {
		return nil, nil
	}
	if d, err := hexrv1.ParseDuration(s); err == nil {
		return timestamppb.New(now.Add(-d)), nil
	}
	for _, layout := range []string{time.DateOnly, time.DateTime, time.RFC3339Nano} {
		if t, err := time.ParseInLocation(layout, s, time.Local); err == nil {
			return timestamppb.New(t), nil
		}
	}
	return nil, fmt.Errorf("time %q: use %s", s, timeUsage)
}

// parseRange parses --since and --until, and warns if no time lies between them.
func parseRange(cmd *cobra.Command, since, until string) (from, to *timestamppb.Timestamp, err error) {
	now := time.Now()
	from, err1 := parseTimeAt(since, now)
	to, err2 := parseTimeAt(until, now)
	if from != nil && to != nil && from.AsTime().Equal(to.AsTime()) {
		cmd.PrintErrf("warning: the time range is empty: it starts at %s and ends before that time; for a whole day, give --until the next day\n", when(from))
	}
	return from, to, errors.Join(err1, err2)
}

func newAuditTailCommand() *cobra.Command {
	req := &hexrv1.TailRequest{}
	var from int64
	var subject string
	cmd := &cobra.Command{
		Use: "tail", Short: "Show audit rows as they are appended, until Ctrl-C", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if from >= 0 {
				n := uint64(from)
				req.From = &n
			}
			return withClient(cmd, func(ctx context.Context, c *client.Client) (err error) {
				if req.Caller, err = clusterDomain(ctx, c).auditCaller(subject); err != nil {
					return err
				}
				t, shows := outputOf(cmd).table(auditHead), rowFilter(cmd)
				err = t.end() // prints the header at once
				if err == nil {
					err = c.AuditTail(ctx, req, func(r *hexrv1.AuditRow) error {
						if shows(r) {
							auditRow(t, r, calledDevDir(cmd) != "")
						}
						return t.end()
					})
				}
				if ctx.Err() != nil {
					return nil // Ctrl-C is how it ends
				}
				return err
			})
		},
	}
	cmd.Flags().StringVar(&subject, "caller", "", callerUsage)
	cmd.Flags().Int64Var(&from, "from", -1, "index of the first row to show; -1 shows only new rows")
	return cmd
}

func newAuditCheckpointCommand() *cobra.Command {
	var witnessed bool
	cmd := clientCommand("checkpoint", "Print an audit checkpoint signed by a majority of the members", cobra.NoArgs,
		func(ctx context.Context, o output, c *client.Client, _ []string) error {
			resp, err := c.AuditCheckpoint(ctx, &hexrv1.CheckpointRequest{})
			if err != nil {
				return err
			}
			if o.json {
				return o.object(resp)
			}
			if !witnessed {
				_, err = fmt.Fprint(o.w, resp.GetCheckpoint())
				return err
			}
			if resp.GetWitnessed() == "" {
				return errors.New("no witness has signed the audit log yet: run `hexrd audit witness`")
			}
			_, err = fmt.Fprint(o.w, resp.GetWitnessed())
			return err
		})
	cmd.Flags().BoolVar(&witnessed, "witnessed", false, "print the latest checkpoint that witnesses have cosigned")
	cmd.Long = `Print a checkpoint: the number of audit rows and their Merkle root, signed by a
majority of the members. Store it where the nodes cannot reach it. Later,
` + "`hexrd audit verify --checkpoint FILE`" + ` proves that no row up to the checkpoint was
changed or lost.`
	return cmd
}
