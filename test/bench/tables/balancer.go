package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/bench"
	"github.com/hexrdev/hexrd/test/bench/internal/subprocess"
)

//go:embed callers.py
var pythonCallers string

// balancer measures failovers as seen by clients that reach the cluster only through HAProxy.
type balancer struct {
	*run
	python    string
	failovers int
	callers   []*subprocess.Process // one for each SDK
}

func newBalancerCommand() *cobra.Command {
	var (
		o options
		b balancer
	)
	cmd := &cobra.Command{
		Use: "balancer", Short: "Kill and pause leaders behind HAProxy, and count the clients' errors", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if err := firewall(cmd.Context()); err != nil {
				return err
			}
			if b.run, err = newRun(cmd.Context(), o); err != nil {
				return err
			}
			defer func() { err = errors.Join(err, b.close()) }()
			began := time.Now()
			if err := b.measureAll(cmd.Context()); err != nil {
				return err
			}
			if b.errors > 0 {
				err = fmt.Errorf("%d calls failed", b.errors)
			}
			return errors.Join(err, o.write(report{section: "balancer", rows: b.rows(), text: fmt.Sprintf(
				"%s. The run took %s.", machineName(), time.Since(began).Round(time.Second))}))
		},
	}
	o.add(cmd, 200*time.Millisecond)
	cmd.Flags().IntVar(&b.failovers, "failovers", 100, "how often the leader is lost")
	cmd.Flags().StringVar(&b.python, "python", "bin/venv/bin/python", "a Python that has the SDK")
	return cmd
}

func (b *balancer) losses() []loss {
	return []loss{{signal: "KILL", back: b.startNode}, {signal: "STOP", back: b.resume}}
}

func (b *balancer) measureAll(ctx context.Context) error {
	haproxy, err := b.startHAProxy()
	if err != nil {
		return err
	}
	defer haproxy.Stop()
	self, err := os.Executable()
	if err := errors.Join(err, b.awaitHAProxy(ctx)); err != nil {
		return err
	}
	for i, command := range [][]string{{self, "callers"}, {b.python, "-c", pythonCallers}} {
		p, err := startFirewalled(ctx, b.agents[i], command)
		if err != nil {
			return err
		}
		defer func() { _ = p.Close() }()
		b.callers = append(b.callers, p)
	}
	err = errors.Join(sleep(ctx, settle), b.collect("start")) // the clients learn the members
	for i := 0; i < b.failovers && err == nil; i++ {
		b.say("failover %d of %d", i+1, b.failovers)
		err = b.lose(ctx, b.losses()[i%2])
	}
	return errors.Join(err, b.collect("end"))
}

func startFirewalled(ctx context.Context, agent client.Config, command []string) (*subprocess.Process, error) {
	return subprocess.Start(ctx, "setpriv", slices.Concat([]string{
		"--regid", firewalledGroup, "--clear-groups", "env", "-u", client.SocketEnv, client.AddrEnv + "=" + balancerAddr,
		client.CertFileEnv + "=" + agent.CertFile, client.KeyFileEnv + "=" + agent.KeyFile, client.CAFileEnv + "=" + agent.BundleFile,
	}, command)...)
}

// lose takes the leader away until every caller has finished a round without it.
func (b *balancer) lose(ctx context.Context, l loss) error {
	leader, err := bench.LeaderOf(ctx, b.nodes)
	if err != nil {
		return err
	}
	id := b.nodes[leader].ID
	return errors.Join(b.signal(ctx, id, l.signal), b.collect(l.signal), l.back(ctx, id), sleep(ctx, b.duration), b.awaitHAProxy(ctx))
}

// collect records what the callers have seen since it last asked.
func (b *balancer) collect(event string) error {
	for _, p := range b.callers {
		seen, err := p.Ask(subprocess.Order{})
		if err != nil {
			return fmt.Errorf("the %s callers: %w", p.Ready, err)
		}
		b.say("  %s, %s: the slowest round took %s", event, p.Ready, micro(seen.Latency.Max))
		b.see(p.Ready+event, float64(seen.Latency.Max)/1e6)
		for text, count := range seen.Errors {
			b.say("  ERROR in %d %s calls: %s", count, p.Ready, text)
			b.errors += count
		}
	}
	return nil
}

func (b *balancer) rows() (rows []row) {
	for _, l := range b.losses() {
		for _, p := range b.callers {
			took := b.seen[p.Ready+l.signal]
			name := fmt.Sprintf("leader SIG%s, slowest %s caller, median of %d", l.signal, p.Ready, len(took))
			rows = append(rows, row{Name: name, Value: median(took), Unit: "s", Rounds: took})
		}
	}
	return append(rows, row{Name: fmt.Sprintf("client errors in %d failovers", b.failovers), Value: float64(b.errors)}.atMost(0))
}
