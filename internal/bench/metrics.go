package bench

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/hexrdev/hexrd/internal/unixsocket"
)

const adminTimeout = 10 * time.Second

// Node is a server of the cluster.
type Node struct {
	ID, Addr string
	Admin    string // its admin socket; empty: it is on another machine, and only its answers are measured
}

// Sample holds a node's counters and gauges that have no labels.
type Sample map[string]float64

// Metrics reads a Sample from the node's admin socket.
func (n Node) Metrics(ctx context.Context) (Sample, error) {
	body, err := n.Get(ctx, "/metrics")
	if err != nil {
		return nil, fmt.Errorf("read a node's metrics: %w", err)
	}
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(bytes.NewReader(body))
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

// Get reads a page of the node's admin socket.
func (n Node) Get(ctx context.Context, path string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	return unixsocket.Get(ctx, n.Admin, path)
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
