package bench

import (
	"context"
	"errors"
	"fmt"
)

// Result of a measurement.
type Result struct {
	Workload    string `json:"workload"`
	Target      string `json:"target"`
	Workers     int    `json:"workers"`
	Connections int    `json:"connections"`
	Identities  int    `json:"identities"`
	Secrets     int    `json:"secrets"`
	ValueSize   int    `json:"value_size"`
	Rate
	Servers *Servers `json:"servers,omitempty"`
}

// Measure writes the secrets, unless they are there, and runs the load.
func Measure(ctx context.Context, c Config) (Result, error) {
	if err := c.Validate(); err != nil {
		return Result{}, err
	}
	if !c.Skip {
		if c.Progress != nil {
			_, _ = fmt.Fprintf(c.Progress, "\r\x1b[Kwriting %d secrets", c.Secrets)
		}
		if err := Prepare(ctx, c, 0); err != nil {
			return Result{}, err
		}
	}
	addrs, err := c.targets(ctx)
	if err != nil {
		return Result{}, err
	}
	callers, err := openCallers(ctx, c, c.Workers, addrs)
	if err != nil {
		return Result{}, err
	}
	result, err := callers.measure(ctx)
	return result, errors.Join(err, callers.Close())
}

func (c *callers) measure(ctx context.Context) (Result, error) {
	cfg := c.cfg
	load := Load{Workers: cfg.Workers, Duration: cfg.Duration, WarmUp: cfg.WarmUp, Progress: cfg.Progress}
	rate, servers, err := load.DriveNodes(ctx, cfg.Nodes, c.operation(cfg.Workload))
	return Result{
		Workload: cfg.Workload, Target: cfg.Target, Workers: cfg.Workers, Connections: len(c.made),
		Identities: len(cfg.Identities), Secrets: cfg.Secrets, ValueSize: cfg.ValueSize, Rate: rate, Servers: servers,
	}, err
}

// DriveNodes is like Drive, and also returns the resources that the nodes used. Servers is nil if no operation
// succeeded, or if the nodes are on other machines.
func (l Load) DriveNodes(ctx context.Context, nodes []Node, op func(ctx context.Context, worker int) error) (Rate, *Servers, error) {
	if nodes[0].Admin == "" {
		rate, err := l.Drive(ctx, op)
		return rate, nil, err
	}
	var before []Sample
	l.begin = func(ctx context.Context) (err error) {
		before, err = sampleAll(ctx, nodes)
		return err
	}
	rate, err := l.Drive(ctx, op)
	if err != nil {
		return rate, nil, err
	}
	after, err := sampleAll(ctx, nodes)
	if err != nil {
		return rate, nil, err
	}
	return rate, spent(before, after, rate.Operations), nil
}
