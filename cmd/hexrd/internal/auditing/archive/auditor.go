package archive

import (
	"context"

	"github.com/hexrdev/hexrd/client"
)

// requireAuditor fails before anything is written. An operator can read every row, and would be refused only at the last step.
// So it takes that step first, without a checkpoint, and the cluster words and audits the refusal.
func requireAuditor(ctx context.Context, c *client.Client) error {
	who, err := c.WhoAmI(ctx)
	if err != nil || who.GetClass() == "auditor" {
		return err
	}
	return c.AuditArchived(ctx, nil)
}
