package main

import (
	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/internal/pgurl"
)

// postgresBinding reads the databases of `--broker postgres` from --to.
func postgresBinding(cmd *cobra.Command) (*hexrv1.Binding, error) {
	for _, name := range targets.GivenFlags(cmd.Flags()) {
		if name != "to" {
			return nil, exit.Usagef("--%s is for HTTP services, not for --broker postgres", name)
		}
	}
	urls, _ := cmd.Flags().GetStringArray("to")
	if len(urls) == 0 {
		return nil, exit.Usagef("name the database with --to postgresql://ROLE@HOST[:PORT]/DATABASE")
	}
	b, named := &hexrv1.Binding{Service: pgurl.Service}, map[string]bool{}
	for _, u := range urls {
		t, password, err := pgurl.Parse(u)
		switch {
		case err != nil:
			return nil, exit.Usagef("--to: %w", err)
		case password != "":
			return nil, exit.Usagef("--to: leave the password out, because other users can see arguments. put reads it from --file or standard input")
		case named[t.GetDatabase()]:
			return nil, exit.Usagef("--to: programs choose a target by its database name, so two with the same name need separate secrets")
		}
		if t.Ca, err = targets.ReadCA(pgurl.Parameter(u, "sslrootcert"), t.GetHost()); err != nil { // the file may be the application's
			cmd.PrintErrf("hexrd: warning: --to: %v. The broker will use its own CAs\n", err)
		}
		b.Targets, named[t.GetDatabase()] = append(b.Targets, t), true
	}
	return b, nil
}
