package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/certdir"
	"github.com/hexrdev/hexrd/internal/issuetime"
	"github.com/hexrdev/hexrd/internal/shell"
)

// warnOfCAExpiry says nothing until the CA's last year.
func warnOfCAExpiry(cmd *cobra.Command, end time.Time) {
	switch now := time.Now(); {
	case now.After(end):
		cmd.PrintErrf("warning: the CA expired at %s. Replace it: see `hexrd cert init --help`\n", local(end))
	case now.After(issuetime.ReplaceCABy(end)):
		cmd.PrintErrf("warning: the CA expires at %s, and the cluster then stops. No renewal extends that date, so replace the CA: "+
			"see `hexrd cert init --help`\n", local(end))
	}
}

// sayCAExpiry prints the expiry of a directory's CA, as a warning in its last year.
func sayCAExpiry(cmd *cobra.Command, dir string) {
	switch end, err := certdir.CAExpiry(dir); {
	case err != nil:
		cmd.PrintErrf("warning: the CA's expiry is unknown: %v\n", err)
	case time.Now().After(issuetime.ReplaceCABy(end)):
		warnOfCAExpiry(cmd, end)
	default:
		cmd.PrintErrf("The CA expires at %s.\n", local(end))
	}
}

// sayWhenNodesExpire prints the earliest expiry of the nodes among certs, if there are any.
func sayWhenNodesExpire(cmd *cobra.Command, certs []certdir.Certificate) {
	var first time.Time
	for _, c := range certs {
		isEarlier := first.IsZero() || c.ExpiresAt.Before(first)
		if c.IsNode() && isEarlier {
			first = c.ExpiresAt
		}
	}
	if !first.IsZero() {
		cmd.PrintErrf("The nodes' certificates expire at %s, and the cluster then stops.\n", local(first))
	}
}

// checkTimeLeft fails a renewal that leaves certificates about to expire, so that a cron job does not report success.
func checkTimeLeft(ca *certdir.CA, dir string, renewed []certdir.Certificate) error {
	var names []string
	for _, c := range ca.ExpiringWithCA(renewed) {
		names = append(names, filepath.Base(c.Dir))
	}
	if len(names) == 0 {
		return nil
	}
	return fmt.Errorf("these expire with the CA at %s: %s. To replace the CA, start with `hexrd cert init --from %s --dir %s`",
		local(ca.Expires()), strings.Join(names, ", "), shell.Word(dir), shell.Word(filepath.Join(dir, "new-ca")))
}

// sayNotExtended names the certificates to which a renewal could add no time.
func sayNotExtended(cmd *cobra.Command, renewed []certdir.Certificate) {
	var names []string
	var end time.Time
	for _, c := range renewed {
		if c.NotExtended {
			names, end = append(names, filepath.Base(c.Dir)), c.ExpiresAt
		}
	}
	if len(names) > 0 {
		cmd.PrintErrf("These were not extended, because they already last until the CA expires at %s: %s\n", local(end), strings.Join(names, ", "))
	}
}
