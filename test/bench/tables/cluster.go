package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/bench"
	"github.com/hexrdev/hexrd/internal/dev"
)

const (
	identities = 64 // agents that call
	operator   = "/hexr/operator/bench"
	auditor    = "/hexr/auditor/bench"
)

// cluster is three node processes in a temporary directory, and the agents that call them.
type cluster struct {
	*dev.Cluster
	dir    string
	nodes  []bench.Node
	agents []client.Config

	defaults map[string]string // the settings before the first change
}

func startCluster(ctx context.Context, hexrd string, nodeArgs []string) (*cluster, error) {
	c, err := startWithDefaultLimits(ctx, hexrd, nodeArgs)
	if err != nil {
		return nil, err
	}
	if err := c.raiseLimits(ctx); err != nil {
		return nil, errors.Join(err, c.close())
	}
	return c, nil
}

func startWithDefaultLimits(ctx context.Context, hexrd string, nodeArgs []string) (_ *cluster, err error) {
	c := &cluster{}
	if c.dir, err = os.MkdirTemp("", "hexrd-bench-"); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, c.close())
		}
	}()
	c.Cluster, err = dev.Start(ctx, dev.Config{
		Dir: c.devDir(), Program: hexrd, SVIDTTL: bench.SVIDLife, NodeArgs: nodeArgs, Progress: os.Stderr,
	})
	if err != nil {
		return nil, err
	}
	c.nodes = bench.DevNodes(c.Nodes(ctx))
	if c.agents, err = c.mintAgents(identities); err != nil {
		return nil, err
	}
	return c, nil
}

func (c *cluster) devDir() string { return filepath.Join(c.dir, "cluster") }

func (c *cluster) close() error {
	var err error
	if c.Cluster != nil {
		err = c.Close()
	}
	return errors.Join(err, os.RemoveAll(c.dir))
}

// mint writes an identity (see dev.ParseID) into files, which other processes can read, too.
func (c *cluster) mint(id string) (client.Config, error) {
	f, err := c.ServerFiles(id, c.dir)
	return client.Config{CertFile: f.Cert, KeyFile: f.Key, BundleFile: f.Bundle}, err
}

func (c *cluster) mintAgents(many int) (agents []client.Config, err error) {
	agents = make([]client.Config, many)
	for i := 0; i < many && err == nil; i++ {
		agents[i], err = c.mint(bench.Agent(i))
	}
	return agents, err
}

// dial returns a client of all nodes with the identity id.
func (c *cluster) dial(ctx context.Context, id string) (*client.Client, error) {
	cfg, err := c.mint(id)
	if err != nil {
		return nil, err
	}
	cfg.Addrs = c.Addresses()
	return client.Dial(ctx, cfg)
}

// set changes settings of the cluster.
func (c *cluster) set(ctx context.Context, settings map[string]string) error {
	op, err := c.dial(ctx, operator)
	if err != nil {
		return err
	}
	defer func() { _ = op.Close() }()
	if c.defaults == nil {
		if c.defaults, err = op.Settings(ctx); err != nil {
			return err
		}
	}
	for name, value := range settings {
		if _, err := op.SetSetting(ctx, name, value); err != nil {
			return fmt.Errorf("set %s: %w", name, err)
		}
	}
	return nil
}

// raiseLimits lifts rates and quotas, because a benchmark's few identities do the work of many.
func (c *cluster) raiseLimits(ctx context.Context) error {
	return c.set(ctx, map[string]string{
		"rate_per_second": "1000000", "rate_burst": "1000000", "in_flight_max": "65536",
		"agent_secrets_max": "1000000", "tenant_secrets_max": "10000000", "agent_bytes_max": "1099511627776", "tenant_bytes_max": "4398046511104",
	})
}

// signal sends KILL, STOP or CONT to a node.
func (c *cluster) signal(ctx context.Context, id, signal string) error {
	_, err := c.Signal(ctx, id, signal)
	return err
}

func (c *cluster) resume(ctx context.Context, id string) error { return c.signal(ctx, id, "CONT") }

// startNode starts a node that is down, and returns when it is healthy.
func (c *cluster) startNode(ctx context.Context, id string) error {
	_, err := c.StartNode(ctx, id)
	return err
}
