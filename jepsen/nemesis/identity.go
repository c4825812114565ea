package nemesis

import (
	"context"
	"math/rand/v2"
	"time"
)

func identityFaults() []Fault {
	return []Fault{{"rotate-ca", Identity, 2, rotatedCA}, {"svid-outage", Identity, 1, outage}}
}

const (
	shortLived = 30 * time.Second
	brief      = 5 * time.Second
)

// outage stops the renewal of SVIDs. If they are short-lived, it lasts until all have expired and the nodes answer
// nobody.
func outage(ctx context.Context, t *Target, r *rand.Rand) (string, error) {
	long := brief
	if ttl := t.Cluster.SVIDTTL(); ttl <= shortLived {
		long += ttl
	}
	t.Cluster.SilenceCA(true)
	hold(ctx, r, span{long, long + time.Second})
	t.Cluster.SilenceCA(false)
	return "for " + long.String(), nil
}

// rotatedCA replaces the trust domain's CA in three steps, as SPIRE does, while connections are open. Once begun, it
// finishes even if the run ends.
func rotatedCA(ctx context.Context, t *Target, r *rand.Rand) (string, error) {
	if err := t.Cluster.PrepareCA(); err != nil {
		return "", err
	}
	hold(ctx, r, span{time.Second, 3 * time.Second})
	t.Cluster.ActivateCA()
	hold(context.WithoutCancel(ctx), r, span{time.Second, 3 * time.Second}) // everybody gets a new SVID meanwhile
	t.Cluster.RetireCA()
	return "", nil
}
