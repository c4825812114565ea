package main

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"time"

	"filippo.io/age"
	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auditing/archive"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auditing/auditreview"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/bucket"
	"github.com/hexrdev/hexrd/internal/oidcid"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// archiveFlags name an archive to read from, in place of a cluster.
type archiveFlags struct {
	place, key string
	identities []string // files
	witnesses  witnessFlag
}

func (a *archiveFlags) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&a.place, "archive", "", "read from this archive (a directory or bucket written by 'hexrd audit archive') instead of a node")
	cmd.Flags().StringVar(&a.key, "log-key", "", "with --archive: the log's public key, from 'hexrd audit key'")
	cmd.Flags().StringArrayVar(&a.identities, "identity", nil, "with --archive: age identity file that decrypts the rows; can be repeated")
	cmd.Flags().Var(&a.witnesses, "witnesses", "with --archive: policy file that lists witnesses and a quorum; only rows that they signed are used")
	cmd.MarkFlagsRequiredTogether("archive", "log-key")
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		if a.witnesses.file != "" && a.place == "" {
			return exit.Usagef("--witnesses requires --archive")
		}
		return nil
	}
}

// read opens the archive for fn. trusted is the part that the witnesses signed, or all of it if none are named.
func (a *archiveFlags) read(cmd *cobra.Command, fn func(ctx context.Context, whole, trusted *archive.Archive) error) (err error) {
	ctx, stop := untilSignal(cmd)
	defer stop()
	var identities []age.Identity
	for _, name := range a.identities {
		text, err := textfile.ReadTrimmed(name)
		if err != nil {
			return exit.WrongUsage(err)
		}
		more, err := age.ParseIdentities(bytes.NewReader(text))
		if err != nil {
			return exit.Usagef("%s contains no age identity: %w", name, err)
		}
		identities = append(identities, more...)
	}
	f, err := bucket.OpenFolder(ctx, a.place)
	if err != nil {
		return exit.WrongUsage(err)
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	whole, err := archive.Open(ctx, f, a.key, identities)
	trusted := whole
	if err == nil && a.witnesses.file != "" {
		trusted, err = whole.OnlyWitnessed(a.witnesses.Witnesses)
	}
	if err != nil {
		return err
	}
	return fn(ctx, whole, trusted)
}

// checkQuery refuses a query that no row can match, before the trust domain is known.
func checkQuery(req *hexrv1.QueryRequest) (err error) {
	req = proto.CloneOf(req)
	if req.Caller, err = knownDomain("example").auditCaller(req.GetCaller()); err == nil {
		_, err = req.Query()
	}
	return err
}

// archiveDomain reads the first row, whose caller initialized the cluster.
func archiveDomain(ctx context.Context, a *archive.Archive) trustDomain {
	return func() (string, error) {
		for first, err := range a.Query(ctx, &hexrv1.QueryRequest{}) {
			return hexrv1.SplitID(first.GetCaller()).TrustDomain, err
		}
		return "", errors.New("the archive has no rows")
	}
}

// query gives show the rows that a request selects: from the archive if the flags name one, else from the cluster.
// It tells the user what that source may lack, so that nobody takes an empty table for proof.
func (a *archiveFlags) query(cmd *cobra.Command, req *hexrv1.QueryRequest, show func(iter.Seq2[*hexrv1.AuditRow, error]) error) error {
	searched := &queryProgress{Line: progressLine(cmd)}
	defer searched.Clear()
	cmd.SetOut(clearingWriter{searched, cmd.OutOrStdout()})
	if a.place != "" {
		return a.read(cmd, func(ctx context.Context, whole, from *archive.Archive) error {
			last, err := from.LastRow(ctx)
			if err != nil {
				return err
			}
			if req.Caller, err = archiveDomain(ctx, from).auditCaller(req.GetCaller()); err != nil {
				return err
			}
			what := "the archive"
			if from != whole {
				what = "the witnessed part of the archive"
				// A search by time relies on the order of the rows, and a forger could hide rows by breaking it.
				v := auditreview.Verification{Progress: verifiedRows(searched.Line)}
				if err := v.VerifyArchive(ctx, from, a.key); err != nil {
					return err
				}
				searched.Clear()
			}
			cmd.PrintErrf("%s ends with row %d, recorded at %s\n", what, last.Index, time.Unix(0, last.Time).Format(time.DateTime))
			return show(shownRows(cmd, searched.archived(from.Query(ctx, req), last.Index+1)))
		})
	}
	return withClient(cmd, func(ctx context.Context, c *client.Client) error {
		status, err := c.Status(ctx)
		if err != nil {
			return err
		}
		if req.Caller, err = clusterDomain(ctx, c).auditCaller(req.GetCaller()); err != nil {
			return err
		}
		if status.GetEpoch() != "" {
			cmd.PrintErrln("this cluster was recovered or restored (see its cluster.recover row): any rows lost then exist only in an earlier archive, if you kept one")
		}
		return show(shownRows(cmd, clusterRows(ctx, cmd, c, req, searched)))
	})
}

// clusterRows returns the matching rows from the cluster. It tells the user if the nodes have removed older rows that
// the query covers.
func clusterRows(ctx context.Context, cmd *cobra.Command, c *client.Client, req *hexrv1.QueryRequest, searched *queryProgress) iter.Seq2[*hexrv1.AuditRow, error] {
	return func(yield func(*hexrv1.AuditRow, error) bool) {
		for {
			page, err := c.AuditPage(ctx, req)
			if err != nil {
				yield(nil, err)
				return
			}
			if n := page.GetRemoved(); n > 0 {
				searched.Clear()
				cmd.PrintErrf("the nodes removed the rows before %d: add --archive PLACE to search them\n", n)
			}
			for _, r := range page.GetRows() {
				if !yield(r, nil) {
					return
				}
			}
			if req.Cursor = page.GetNextCursor(); req.Cursor == "" {
				return
			}
			searched.page(page.GetRows())
		}
	}
}

// shownRows filters rows with rowFilter.
func shownRows(cmd *cobra.Command, rows iter.Seq2[*hexrv1.AuditRow, error]) iter.Seq2[*hexrv1.AuditRow, error] {
	shows := rowFilter(cmd)
	return func(yield func(*hexrv1.AuditRow, error) bool) {
		for r, err := range rows {
			if (err != nil || shows(r)) && !yield(r, err) {
				return
			}
		}
	}
}

// rowFilter selects the rows that a node cannot select: a person's, or else a project's. Those of a project are the calls of its agents
// and the calls on their secrets, unless --caller selects others.
func rowFilter(cmd *cobra.Command) func(*hexrv1.AuditRow) bool {
	given, agents := cmd.Flag("caller").Value.String(), called(cmd).ProjectAgents
	if person := personNamed(given); person.Value != "" {
		return func(r *hexrv1.AuditRow) bool {
			p, _, _ := oidcid.ParsePerson(r.GetCaller())
			return p.Claim == person.Claim && p.Value == person.Value
		}
	}
	return func(r *hexrv1.AuditRow) bool { return len(agents) == 0 || given != "" || caller.Concerns(r, agents) }
}
