package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ship"
)

func newAuditShipCommand() *cobra.Command {
	var to, state string
	var o ship.Options
	cmd := &cobra.Command{
		Use: "ship", Short: "Send audit rows to where logs are collected, until SIGTERM", Args: cobra.NoArgs,
		Long: `Send audit rows to where logs are collected, as they are appended, until SIGTERM. --to is one of

  file:/PATH           a line of JSON each, in a file of their own; it may be rotated at any time
  syslog://HOST:PORT   RFC 5424 over TLS
  otlp://HOST:PORT     OpenTelemetry over gRPC and TLS; headers such as API keys are taken from
                       OTEL_EXPORTER_OTLP_HEADERS

The file --state says which rows the receiver has. The first run makes it, and begins with the oldest
row. No row is missed while the cluster, the receiver or this command fails. Rows may come twice after
that: their leaf hash tells. It takes an auditor's SVID; an auditor of one tenant sends that tenant's rows.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if file, ok := strings.CutPrefix(to, "file:"); ok && sameFile(file, state) {
				return usageError(errors.New("--state would overwrite the rows: name another file than in --to"))
			}
			receiver, err := ship.Open(to, o)
			if err != nil {
				return usageError(err)
			}
			log := serviceLogger(cmd)
			err = withClient(cmd, func(ctx context.Context, c *client.Client) error {
				s := ship.Shipper{Client: c, To: receiver, State: state, Log: log}
				return s.Run(ctx)
			})
			return errors.Join(err, receiver.Close())
		},
	}
	f := cmd.Flags()
	f.StringVar(&to, "to", "", "where rows are sent")
	f.StringVar(&state, "state", "", "the file that remembers which rows were sent")
	f.StringVar(&o.Format, "format", "json", "json, as the API has it, or ocsf")
	f.StringVar(&o.CA, "ca", "", "a PEM file with the CAs that the receiver's certificate is from; default: the system's")
	f.BoolVar(&o.Plain, "plain", false, "send without TLS, also to another machine")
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
