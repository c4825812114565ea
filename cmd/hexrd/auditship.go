package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auditing/ship"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
)

func newAuditShipCommand() *cobra.Command {
	var to, state string
	var o ship.Options
	cmd := &cobra.Command{
		Use: "ship", Short: "Stream audit rows to a log collector, until SIGTERM", Args: cobra.NoArgs,
		Long: `Stream audit rows to a log collector until SIGTERM. --to is one of:

  file:/PATH           JSON lines, in a dedicated file that can be rotated at any time
  syslog://HOST:PORT   RFC 5424 over TLS
  otlp://HOST:PORT     OpenTelemetry over gRPC and TLS; headers such as API keys are read from
                       OTEL_EXPORTER_OTLP_HEADERS

The --state file records which rows were delivered. The first run creates it and starts with the
oldest row. Delivery is at least once: if the cluster, the receiver or this command fails, no row is
lost, but some may be sent twice. Deduplicate them by leaf hash. Rows that an OTLP collector drops
in a partial success are not sent again: the log has an error with the range of their batch.

Requires an auditor's SVID. A tenant's auditor sends only that tenant's rows.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			log := startService(cmd).Logger()
			if file, ok := strings.CutPrefix(to, "file:"); ok && sameFile(file, state) {
				return exit.Usagef("--state would overwrite the rows: use different files for --state and --to")
			}
			receiver, err := ship.Open(to, o)
			if err != nil {
				return exit.WrongUsage(err)
			}
			err = withClient(cmd, func(ctx context.Context, c *client.Client) error {
				defer logOwnExpiry(cmd, log)()
				s := ship.Shipper{Client: c, To: receiver, State: state, Log: log}
				return s.Run(ctx)
			})
			return errors.Join(err, receiver.Close())
		},
	}
	f := cmd.Flags()
	f.StringVar(&to, "to", "", "destination of the rows")
	f.StringVar(&state, "state", "", "file that records which rows were sent")
	f.StringVar(&o.Format, "format", "json", "row format: json (as in the API) or ocsf")
	f.StringVar(&o.CA, "ca", "", "PEM file with the CAs that verify the receiver's certificate (default: system roots)")
	f.BoolVar(&o.Plain, "plain", false, "send without TLS, even to another machine")
	_ = cmd.MarkFlagRequired("to")
	_ = cmd.MarkFlagRequired("state")
	return cmd
}

// sameFile reports whether two paths lead to one file, which need not exist yet.
func sameFile(a, b string) bool {
	dirA, errA := os.Stat(filepath.Dir(a))
	dirB, errB := os.Stat(filepath.Dir(b))
	return errA == nil && errB == nil && os.SameFile(dirA, dirB) && filepath.Base(a) == filepath.Base(b)
}
