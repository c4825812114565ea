package witness

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/client"
)

// ErrTooFew is of a checkpoint that fewer witnesses signed than the cluster asks for.
var ErrTooFew = errors.New("too few of the witnesses signed, so the nodes keep their previous checkpoint")

// Sign has the cluster's witnesses sign the audit as it is now, and gives the nodes what they signed. It logs which of them
// did not sign; ErrTooFew says that too few did. If it is killed on the way, the next run begins anew with a newer checkpoint.
func Sign(ctx context.Context, c *client.Client, log *slog.Logger) (audit.Checkpoint, error) {
	made, err := c.AuditCheckpoint(ctx, &hexrv1.CheckpointRequest{})
	if err != nil {
		return audit.Checkpoint{}, err
	}
	signed := []byte(made.GetCheckpoint())
	now, err := audit.OpenCheckpoint(signed, made.GetKey())
	if err != nil {
		return now, err
	}
	witnesses, err := audit.ParseWitnesses(made.GetWitnesses())
	if err != nil {
		return now, fmt.Errorf("the setting `audit_witnesses`: %w", err)
	}
	s := submission{checkpoint: now, signed: signed, prove: c.AuditConsistency}
	signed = append(signed, s.askAll(ctx, witnesses, log)...)
	if witnesses.Check(signed) != nil {
		return now, ErrTooFew
	}
	return now, c.AuditWitnessed(ctx, signed)
}

// askAll asks all witnesses at once, and returns the lines with their signatures.
func (s submission) askAll(ctx context.Context, witnesses audit.Witnesses, log *slog.Logger) (lines []byte) {
	keys := witnesses.Keys()
	urls := slices.Sorted(maps.Keys(keys))
	signatures := make([][]byte, len(urls))
	var all sync.WaitGroup
	for i, url := range urls {
		all.Go(func() {
			var err error
			if signatures[i], err = s.ask(ctx, url, keys[url]); err != nil {
				log.Warn("a witness did not sign the audit", "witness", keys[url].Name(), "error", err)
			}
		})
	}
	all.Wait()
	return slices.Concat(signatures...)
}
