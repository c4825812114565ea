package main

import (
	"context"
	"maps"
	"strings"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
)

// ownLabelPrefix starts the labels that hexrd's commands set for themselves.
const ownLabelPrefix = "hexrd-"

// lookBeforeWrite returns the version that a write is about to replace, or nil. It fails only in an outage, which the user should not
// have to wait for twice. The write reports any refusal itself.
func lookBeforeWrite(ctx context.Context, c *client.Client, path, scope string) (*hexrv1.SecretInfo, error) {
	old, err := calls.Replaced(ctx, c, path, scope)
	if exit.Code(err) == exit.Unavailable {
		return nil, err
	}
	return old, nil
}

// warnOfDroppedFields can't name the fields, because their names are part of the value.
func warnOfDroppedFields(cmd *cobra.Command, old *hexrv1.SecretInfo) {
	if old.GetObject() {
		cmd.PrintErrf("hexrd: warning: dropped the fields that %s had in version %d. It is now a single value, even if that is JSON, "+
			"so Vault clients and --field no longer find them\n", old.GetPath(), old.GetVersion())
	}
}

// warnOfDroppedLabels names the user's labels that a put did not set again.
func warnOfDroppedLabels(cmd *cobra.Command, old *hexrv1.SecretInfo, labels map[string]string) {
	dropped := maps.Clone(old.GetMetadata())
	maps.DeleteFunc(dropped, func(name, _ string) bool {
		_, setAgain := labels[name]
		return setAgain || strings.HasPrefix(name, ownLabelPrefix)
	})
	if len(dropped) > 0 {
		cmd.PrintErrf("hexrd: warning: dropped labels that %s had in version %d: %s. To keep a label, repeat it with --label\n",
			old.GetPath(), old.GetVersion(), pairsText(dropped))
	}
}
