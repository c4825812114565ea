package main

import (
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
)

// logOwnExpiry has a service log once a day that its certificate file is due for renewal, until stop is called.
func logOwnExpiry(cmd *cobra.Command, log *slog.Logger) (stop func()) {
	who, _ := callerOf(cmd) // the service's first call reports the error
	return who.ExpiryWatch(func(e caller.Expiry) {
		log.Warn("this service's certificate expires soon; renew it, for example with `hexrd cert renew` in the CA's directory",
			"file", e.File, "identity", e.ID.Path(), "expires", e.At)
	}).Start(cmd.Context())
}
