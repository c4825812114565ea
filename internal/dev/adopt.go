package dev

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"
)

// Summary is what `hexrd dev` prints about its cluster.
type Summary struct {
	Addresses   []string `json:"addresses"`
	TrustDomain string   `json:"trust_domain"`
}

// Summary describes the cluster.
func (c *Cluster) Summary() Summary { return Summary{c.Addresses(), c.TrustDomain()} }

// adoptRequest has the flags of a `hexrd dev` that lost the race for the directory.
type adoptRequest struct {
	Nodes       int           `json:"nodes"`
	TrustDomain string        `json:"trust_domain"`
	SVIDTTL     time.Duration `json:"svid_ttl"`
}

// Adopt grows the running cluster to cfg.Nodes. It fails if cfg asks for another trust domain or SVID lifetime.
func (c *Control) Adopt(ctx context.Context, cfg Config) (Summary, error) {
	var s Summary
	err := c.call(ctx, http.MethodPost, "/adopt", adoptRequest{cfg.nodes(), cfg.TrustDomain, cfg.ttl()}, &s)
	return s, err
}

func (c *Cluster) adopt(ctx context.Context, r adoptRequest) (Summary, error) {
	if cmp.Or(r.TrustDomain, c.TrustDomain()) != c.TrustDomain() || r.SVIDTTL != c.cfg.ttl() {
		return Summary{}, fmt.Errorf("%w. It has another --trust-domain or --svid-ttl", ErrRunning)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.grow(context.WithoutCancel(ctx), min(r.Nodes, maxNodes)) // Ctrl-C must not leave a node half joined
	return Summary{c.addresses(), c.TrustDomain()}, err
}
