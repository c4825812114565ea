package main

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auditing/auditreview"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
)

func newAuditSummaryCommand() *cobra.Command {
	var since, until, caller string
	var windowOnly bool
	var archived archiveFlags
	cmd := &cobra.Command{
		Use: "summary", Short: "Show who used which secrets, and which ones nobody used", Args: cobra.NoArgs,
		Long: `Show which agents used which secrets in recent days: how often, first and last use, and what
was denied. NEW marks an agent's first use of a secret. Unused secrets are listed at the end.

The command reads all audit rows on the nodes, or in an archive, because it needs older rows to
tell what is new or unused. --caller reads only that agent's rows, and --until skips rows after
that time. With either flag, it cannot report unused secrets.

On a long audit log, use --window-only. It reads only the rows from --since on, so it reports
neither new uses nor unused secrets.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			from, to, err := parseRange(cmd, since, until)
			if err := errors.Join(err, checkQuery(&hexrv1.QueryRequest{Since: from, Until: to, Caller: caller})); err != nil {
				return exit.WrongUsage(err)
			}
			s := auditreview.NewSummary(from.AsTime())
			req := &hexrv1.QueryRequest{PageSize: 1000, Caller: caller, Until: to}
			if windowOnly {
				req.Since = from
			}
			return archived.query(cmd, req, func(rows iter.Seq2[*hexrv1.AuditRow, error]) error {
				for r, err := range rows {
					if err != nil {
						return err
					}
					if dev := calledDevDir(cmd) != ""; !dev || !keepsFiles(r) {
						s.Add(described(r, dev))
					}
				}
				if windowOnly {
					return showWindow(outputOf(cmd), s.Used(), from.AsTime())
				}
				return showSummary(outputOf(cmd), s, from.AsTime(), caller == "" && to == nil)
			})
		},
	}
	archived.add(cmd)
	cmd.Flags().StringVar(&since, "since", "7d", sinceUsage)
	cmd.Flags().StringVar(&until, "until", "", untilUsage)
	cmd.Flags().StringVar(&caller, "caller", "", callerUsage)
	cmd.Flags().BoolVar(&windowOnly, "window-only", false, "read no rows before --since; faster, but omits NEW and unused secrets")
	return cmd
}

// keepsFiles reports whether a dev cluster's row only records that hexrd stored or read the text of a rewritten file.
// Another caller's refused attempt does not count.
func keepsFiles(r *hexrv1.AuditRow) bool {
	return auditreview.InFilesTenant(r.GetCaller()) || auditreview.InFilesTenant(r.GetScope()) && !r.Refused()
}

// showSummary lists unused secrets only if all rows were read: a part of them doesn't show what others use, or used later.
func showSummary(o output, s *auditreview.Summary, since time.Time, all bool) error {
	used, unused, secrets := s.Used(), []auditreview.UnusedSecret{}, 0
	if all {
		unused, secrets = s.Unused()
	}
	if o.json {
		return o.object(map[string]any{"since": since, "used": used, "unused": unused})
	}
	if err := showUsed(o, used); err != nil || !all {
		return err
	}
	_, _ = fmt.Fprintf(o.w, "\n%d of %d secrets were not used since %s\n", len(unused), secrets, local(since))
	if len(unused) == 0 {
		return nil
	}
	t := o.table("SECRET\tSCOPE\tPUT\tLAST USE")
	for _, u := range unused {
		last := "never"
		if u.Last != nil {
			last = local(*u.Last)
		}
		t.line(u.Path, shortScope(u.Scope), local(u.Put), last)
	}
	return t.end()
}

// showWindow shows uses that were counted without the earlier rows, so it does not say whether they are new.
func showWindow(o output, used []auditreview.UsedSecret, since time.Time) error {
	type windowUse struct {
		auditreview.UsedSecret
		New bool `json:"new,omitempty"` // hides the embedded field
	}
	uses := make([]windowUse, len(used))
	for i := range used {
		used[i].New = false
		uses[i].UsedSecret = used[i]
	}
	if o.json {
		return o.object(map[string]any{"since": since, "used": uses})
	}
	return showUsed(o, used)
}

func showUsed(o output, used []auditreview.UsedSecret) error {
	t := o.table("CALLER\tSECRET\tSCOPE\tUSES\tREADS\tDENIED\tNOT FOUND\tFIRST\tLAST\t")
	for _, u := range used {
		mark := u.OwnRead
		switch {
		case u.Canary:
			mark = "CANARY"
		case u.New:
			mark = "NEW"
		}
		t.line(callerText(u.Caller, u.TakenFor), cmp.Or(u.Path, "-"), cmp.Or(shortScope(u.Scope), "-"), u.Uses, u.Reads, u.Denied, u.NotFound, local(u.First), local(u.Last), mark)
	}
	return t.end()
}
