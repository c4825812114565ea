package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
)

func newKeysCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "keys", Short: "Rotate and inspect the cluster's encryption and signing keys"}
	rotate := clientCommand("rotate value|storage|both|signing", "Start a key rotation, which completes in the background",
		cobra.MatchAll(cobra.ExactArgs(1), cobra.OnlyValidArgs),
		func(ctx context.Context, o output, c *client.Client, args []string) error {
			keys, err := c.RotateKeys(ctx, args[0])
			if err != nil {
				return err
			}
			for _, k := range keys {
				if err := o.one(k, "%s key %s is pending: `hexrd keys status` shows the progress", k.GetKind(), k.GetId()); err != nil {
					return err
				}
			}
			return nil
		})
	rotate.ValidArgs = []string{"value", "storage", "both", "signing"}
	rotate.Long = `Start a key rotation. The leader generates the key and sends it to every member over mTLS.
The key is used only after every member has stored it durably.

  value     Every version's data key is rewrapped, at the rate of the rewrap_per_second setting.
  storage   Every node re-encrypts its own rows. The Raft log and snapshots switch to the new
            key as they are replaced.
  both      Rotates the value key and the storage key.
  signing   Signs tokens for clouds. Every key after the first needs "hexrd issuer activate".`
	cmd.AddCommand(clientCommand("status", "Show each key, which members hold it, and what it still encrypts", cobra.NoArgs, keysStatus), rotate)
	return cmd
}

func keysStatus(ctx context.Context, o output, c *client.Client, _ []string) error {
	keys, err := c.KeysStatus(ctx)
	if err != nil {
		return err
	}
	t := o.table("KIND\tID\tSTATE\tCREATED\tACTIVATED\tRETIRED\tHELD BY\tSEALS")
	for _, k := range keys {
		t.row(k, k.GetKind(), k.GetId(), k.GetState(), when(k.GetCreatedAt()), when(k.GetActivatedAt()),
			when(k.GetRetiredAt()), strings.Join(k.GetHeldBy(), ","), sealedWith(k))
	}
	if err := t.end(); err != nil || o.json {
		return err
	}
	for _, line := range keyNotes(keys) {
		if _, err := fmt.Fprintln(o.w, line); err != nil {
			return err
		}
	}
	return nil
}

func sealedWith(k *hexrv1.Key) string {
	switch {
	case k.GetKind() == "signing":
		return "nothing (signing key)"
	case k.GetKind() == "value":
		return fmt.Sprintf("%d versions", k.GetVersions())
	case k.GetState() == "active":
		return "all new data"
	case k.GetState() != "replaced":
		return "-"
	}
	rows, entries, snapshots := uint64(0), uint64(0), uint32(0)
	for _, n := range k.GetNodes() {
		rows, entries, snapshots = rows+n.GetRows(), entries+n.GetLogEntries(), snapshots+n.GetSnapshots()
	}
	return fmt.Sprintf("%d rows, %d log entries, %d snapshots", rows, entries, snapshots)
}

// keyNotes says what is still under way, and what it waits for.
func keyNotes(keys []*hexrv1.Key) []string {
	var notes []string
	done, all := uint64(0), uint64(0)
	for _, k := range keys {
		if k.GetKind() == "value" {
			all += k.GetVersions()
			if k.GetState() == "active" {
				done = k.GetVersions()
			}
		}
		if k.GetState() == "pending" && k.GetJwk() != "" && len(k.GetWaitingFor()) == 0 {
			notes = append(notes, fmt.Sprintf("signing key %s needs publishing: run `hexrd issuer export`, then `hexrd issuer activate`", k.GetId()))
		} else if k.GetState() == "pending" && len(k.GetWaitingFor()) > 0 {
			notes = append(notes, fmt.Sprintf("%s key %s is waiting for %s: if a node is down, start it or remove it with `hexrd members remove`",
				k.GetKind(), k.GetId(), strings.Join(k.GetWaitingFor(), ", ")))
		}
		for _, n := range k.GetNodes() {
			if !n.GetAnswered() {
				notes = append(notes, fmt.Sprintf("%s is unreachable: it may still have data encrypted with storage key %s", n.GetNode(), k.GetId()))
				continue
			}
			if n.GetRows()+n.GetLogEntries()+uint64(n.GetSnapshots()) > 0 {
				notes = append(notes, fmt.Sprintf("%s has %d rows, %d log entries and %d snapshots encrypted with storage key %s",
					n.GetNode(), n.GetRows(), n.GetLogEntries(), n.GetSnapshots(), k.GetId()))
			}
		}
	}
	if all > done {
		notes = append(notes, fmt.Sprintf("%d of %d versions use the active value key (%d %%)", done, all, 100*done/all))
	}
	return notes
}
