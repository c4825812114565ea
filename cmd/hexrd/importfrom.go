package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/time/rate"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/importer"
)

// importFlags are the flags of `hexrd import`.
type importFlags struct {
	importer.Config
	from                string
	dryRun, skipInvalid bool
	hide                bool
	proxy               devproject.ProxyMode
	allowedHosts        []string
}

var exportReaders = map[string]func(io.Reader) ([]importer.Entry, error){"json": importer.ReadJSON, "kubernetes": importer.ReadKubernetes}

// importFrom copies the secrets of another store.
func importFrom(cmd *cobra.Command, source string, flags importFlags) error {
	if flags.from != "vault" && exportReaders[flags.from] == nil {
		return exit.Usagef("--from: use dev, vault, json or kubernetes, or leave it out for a .env file")
	}
	if _, err := clientConfig(cmd); err != nil { // before a long read
		return err
	}
	entries, err := readSource(cmd, flags.from, source)
	if err != nil {
		return fmt.Errorf("%w. Nothing was imported", err)
	}
	if !slices.ContainsFunc(entries, func(e importer.Entry) bool { return e.Skipped == "" }) {
		return fmt.Errorf("%w: %s has no secrets to import", client.ErrNotFound, source)
	}
	return withPlan(cmd, entries, flags.Config, func(ctx context.Context, c *client.Client, plan *importer.Plan) error {
		if err := showPlan(cmd, plan, flags); err != nil || flags.dryRun {
			return err
		}
		return writePlan(ctx, cmd, c, plan)
	})
}

func readSource(cmd *cobra.Command, from, source string) ([]importer.Entry, error) {
	if from == "vault" {
		progress := progressOf(cmd)
		entries, err := importer.ReadVault(cmd.Context(), source, func(n int) { progress("read %d from Vault", n) })
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", source, err)
		}
		return entries, nil
	}
	in, name := cmd.InOrStdin(), "standard input"
	if source != "-" {
		f, err := os.Open(source)
		if err != nil {
			return nil, exit.WrongUsage(err)
		}
		defer func() { _ = f.Close() }()
		in, name = f, source
	}
	entries, err := exportReaders[from](in)
	if err != nil {
		return nil, exit.Usagef("%s: %w", name, err)
	}
	return entries, nil
}

// showPlan lists mapped names and what won't be stored, and in a dry run also what would.
// It fails if an invalid entry must stop the import.
func showPlan(cmd *cobra.Command, plan *importer.Plan, flags importFlags) (err error) {
	invalid := 0
	for _, e := range plan.Entries {
		if e.MappedFrom != "" {
			if err := outputOf(cmd).one(map[string]any{"path": e.Path, "mapped_from": e.MappedFrom}, "%s: mapped from %.600q", e.Path, e.MappedFrom); err != nil {
				return err
			}
		}
		if e.Err != nil && flags.skipInvalid {
			e.Skipped = e.Err.Error()
		} else if e.Err != nil {
			invalid++
			cmd.PrintErrf("hexrd: %.600q: %v\n", e.Path, e.Err)
		} else if flags.from != "" && e.Skipped == "" && e.HasSample(true) { // a .env file has its own warnings
			cmd.PrintErrf("hexrd: warning: %s looks like a template's sample or a masked key, not a real value\n", e.Path)
		}
	}
	if invalid > 0 {
		return exit.Usagef("%d of %d secrets can't be imported: fix them, or use --skip-invalid. Nothing was imported", invalid, len(plan.Entries))
	}
	for _, e := range plan.Entries {
		if e.Skipped != "" {
			err = showSkipped(cmd, e)
		} else if flags.dryRun {
			err = outputOf(cmd).one(map[string]any{"path": e.Path, "dry_run": true}, "%s: would be stored", e.Path)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func showSkipped(cmd *cobra.Command, e *importer.Entry) error {
	return outputOf(cmd).one(map[string]any{"path": e.Path, "skipped": e.Skipped}, "%s", hexrv1.Printable(e.Path+": skipped: "+e.Skipped))
}

func writePlan(ctx context.Context, cmd *cobra.Command, c *client.Client, plan *importer.Plan) error {
	stored, total, progress := 0, len(plan.Pending()), progressOf(cmd)
	err := plan.Write(ctx, c, func(e *importer.Entry) error {
		if e.Stored == nil {
			return showSkipped(cmd, e)
		}
		stored++
		progress("stored %d of %d", stored, total)
		suggestBroker(cmd, plan.Variable(e), e.Stored)
		return showPut(outputOf(cmd), e.Stored)
	})
	if err != nil {
		if ctx.Err() != nil {
			err = errors.New("interrupted")
		}
		return fmt.Errorf("%w. At least %d of %d secrets were stored: run the command again for the rest", err, stored, total)
	}
	cmd.PrintErrf("hexrd: %d stored, %d skipped\n", stored, len(plan.Entries)-stored)
	return nil
}

// progressOf returns a function that prints at most one line every two seconds. It is safe for concurrent use.
func progressOf(cmd *cobra.Command) func(format string, args ...any) {
	sometimes := &rate.Sometimes{Interval: 2 * time.Second}
	sometimes.Do(func() {}) // a short import needs no progress
	return func(format string, args ...any) {
		sometimes.Do(func() { cmd.PrintErrf("hexrd: "+format+"\n", args...) })
	}
}
