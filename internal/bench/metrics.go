package bench

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/hexrdev/hexrd/internal/unixsocket"
)

const (
	metricsTimeout = 10 * time.Second
	maxMetrics     = 4 << 20
)

// Node is a server of the cluster.
type Node struct {
	ID, Addr string
	Admin    string // its admin socket; empty: it is on another machine, and only its answers are measured
}

// Sample holds a node's counters and gauges that have no labels.
type Sample map[string]float64

// Metrics reads a Sample from the node's admin socket.
func (n Node) Metrics(ctx context.Context) (Sample, error) {
	c := n.AdminClient()
	defer c.CloseIdleConnections()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://node/metrics", nil)
	if err != nil {
		return nil, err
	}
	resp, err := c.Do(req)
	if err != nil {
		return nil, fmt.Errorf("read a node's metrics: %w", err)
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("read a node's metrics: %s", resp.Status)
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxMetrics))
	if err != nil {
		return nil, fmt.Errorf("read a node's metrics: %w", err)
	}
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(strings.NewReader(string(body)))
	if err != nil {
		return nil, fmt.Errorf("read a node's metrics: %w", err)
	}
	s := Sample{}
	for name, f := range families {
		if len(f.GetMetric()) != 1 || len(f.GetMetric()[0].GetLabel()) > 0 {
			continue
		}
		m := f.GetMetric()[0]
		s[name] = m.GetCounter().GetValue() + m.GetGauge().GetValue()
	}
	return s, nil
}

// AdminClient speaks HTTP to the node's admin socket.
func (n Node) AdminClient() *http.Client {
	return &http.Client{Timeout: metricsTimeout, Transport: unixsocket.Transport(n.Admin)}
}

// sampleAll reads every node's metrics.
func sampleAll(ctx context.Context, nodes []Node) ([]Sample, error) {
	samples := make([]Sample, len(nodes))
	for i, n := range nodes {
		var err error
		if samples[i], err = n.Metrics(ctx); err != nil {
			return nil, fmt.Errorf("node %s: %w", n.ID, err)
		}
	}
	return samples, nil
}
