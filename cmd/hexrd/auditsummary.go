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
	var archived archiveFlags
	cmd := &cobra.Command{
		Use: "summary", Short: "Show who used which secrets, and which ones nobody used", Args: cobra.NoArgs,
		Long: `Show which agents used which secrets in recent days: how often, first and last use, and what
was denied. NEW marks an agent's first use of a secret. Unused secrets are listed at the end.

The command reads all audit rows on the nodes, or in an archive, because it needs older rows to
tell what is new or unused. --caller reads only that agent's rows, and --until skips rows after
that time. With either flag, it cannot report unused secrets.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			from, err1 := parseTime(since)
			to, err2 := parseTime(until)
			if err := errors.Join(err1, err2, checkQuery(&hexrv1.QueryRequest{Since: from, Until: to, Caller: caller})); err != nil {
				return exit.WrongUsage(err)
			}
			s := auditreview.NewSummary(from.AsTime())
			return archived.query(cmd, &hexrv1.QueryRequest{PageSize: 1000, Caller: caller, Until: to}, func(rows iter.Seq2[*hexrv1.AuditRow, error]) error {
				for r, err := range rows {
					if err != nil {
						return err
					}
					s.Add(r)
				}
				return showSummary(outputOf(cmd), s, from.AsTime(), caller == "" && to == nil)
			})
		},
	}
	archived.add(cmd)
	cmd.Flags().StringVar(&since, "since", "7d", timeUsage)
	cmd.Flags().StringVar(&until, "until", "", timeUsage)
	cmd.Flags().StringVar(&caller, "caller", "", subjectUsage)
	return cmd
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
	t := o.table("CALLER\tSECRET\tSCOPE\tUSES\tREADS\tDENIED\tNOT FOUND\tFIRST\tLAST\t")
	for _, u := range used {
		mark := ""
		switch {
		case u.Canary:
			mark = "CANARY"
		case u.New:
			mark = "NEW"
		}
		t.line(callerText(u.Caller, u.TakenFor), cmp.Or(u.Path, "-"), cmp.Or(shortScope(u.Scope), "-"), u.Uses, u.Reads, u.Denied, u.NotFound, local(u.First), local(u.Last), mark)
	}
	if err := t.end(); err != nil || !all {
		return err
	}
	_, _ = fmt.Fprintf(o.w, "\n%d of %d secrets were not used since %s\n", len(unused), secrets, local(since))
	if len(unused) == 0 {
		return nil
	}
	t = o.table("SECRET\tSCOPE\tPUT\tLAST USE")
	for _, u := range unused {
		last := "never"
		if u.Last != nil {
			last = local(*u.Last)
		}
		t.line(u.Path, shortScope(u.Scope), local(u.Put), last)
	}
	return t.end()
}
