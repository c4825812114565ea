package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/bench"
)

const overloadHeader = `| program | capacity | burst: failed calls, time | at 0.5× | at 2× | at 5× | at 0.5× again | recovery | quiet tenant's failures | elections |
|---|---|---|---|---|---|---|---|---|---|`

// overload measures clusters that get more calls than they can answer. test/bench/RESULTS.md has the method.
type overload struct {
	identities int
	paths      int
	cores      float64
	duration   time.Duration
}

func newOverloadCommand() *cobra.Command {
	var (
		o      overload
		rounds int
	)
	cmd := &cobra.Command{
		Use: "overload HEXRD...", Short: "Overload a small cluster of each program, and print a row for each run", Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, programs []string) error {
			fmt.Printf("%s. %d identities call nodes with %g cores each. Rates are successful batch gets a second.\n\n%s\n",
				machineName(), o.identities, o.cores, overloadHeader)
			for _, program := range slices.Repeat(programs, rounds) {
				cells, err := o.run(cmd.Context(), program)
				if err != nil {
					return err
				}
				fmt.Printf("| %s | %s |\n", program, cells)
			}
			return nil
		},
	}
	f := cmd.Flags()
	f.IntVar(&rounds, "rounds", 3, "runs of each program")
	f.IntVar(&o.identities, "identities", 48, "of the busy tenant, each with its own client")
	f.IntVar(&o.paths, "paths", 10, "in each of the busy tenant's calls")
	f.Float64Var(&o.cores, "cores", 0.1, "of each node")
	f.DurationVar(&o.duration, "duration", 20*time.Second, "of each overload")
	return cmd
}

// run measures a new cluster, and returns the cells of its row.
func (o overload) run(ctx context.Context, program string) (_ string, err error) {
	groups, err := openCPUGroups()
	if err != nil {
		return "", err
	}
	c, err := startWithDefaultLimits(ctx, program, nil)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, groups.close(), c.close()) }()
	var busy, quiet tenantLoad
	defer busy.close()
	defer quiet.close()
	before, err := c.term(ctx)
	err = errors.Join(err, busy.connect(ctx, c, "busy", o.identities, o.paths), quiet.connect(ctx, c, "quiet", 3, 1))
	err = errors.Join(err, sleep(ctx, settle), groups.limit(os.Getpid(), float64(runtime.NumCPU())))
	for _, n := range c.Nodes(ctx) {
		err = errors.Join(err, groups.limit(n.PID, o.cores))
	}
	if err != nil {
		return "", err
	}
	cells, err := o.measure(ctx, &busy, &quiet)
	if err != nil {
		return "", err
	}
	busy.close()
	after, err := c.term(ctx)
	return fmt.Sprintf("%s | %.0f", cells, after-before), err
}

func (o overload) measure(ctx context.Context, busy, quiet *tenantLoad) (string, error) {
	const workers, burstSeconds, quietRate = 144, 4, 3
	capacity := busy.saturate(ctx, workers, o.duration/3)
	if capacity == 0 {
		return "", errors.New("the cluster answered nothing: raise --cores")
	}
	burst := int(burstSeconds * capacity)
	drained, lost := busy.burst(ctx, burst)
	half := busy.offer(ctx, capacity/2, o.duration/4)

	untilRecovered, recovered := context.WithCancel(ctx)
	quiet.running.Go(func() { quiet.offer(untilRecovered, quietRate, time.Hour) })
	double := busy.offer(ctx, 2*capacity, o.duration)
	fivefold := busy.offer(ctx, 5*capacity, o.duration)
	eased := time.Now()
	recovery := awaitRecovery(ctx, busy, capacity/2)
	halfAgain := busy.rateSince(eased)
	recovered()
	quiet.running.Wait()

	return fmt.Sprintf("%.0f | %d of %d, %.1f s | %.0f | %.0f | %.0f (%.0f %%) | %.0f | %s | %d of %d",
		capacity, lost, burst, drained.Seconds(), half, double, fivefold, 100*fivefold/capacity, halfAgain, recovery,
		quiet.count(func(c timedCall) bool { return !c.ok }), len(quiet.calls)), ctx.Err()
}

// awaitRecovery offers a load until ten seconds in a row were healthy, and says when the first of them began.
func awaitRecovery(ctx context.Context, l *tenantLoad, perSecond float64) string {
	const streak, limit = 10, 60
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	l.running.Go(func() { l.offer(ctx, perSecond, time.Hour) })
	began := time.Now()
	for second, first := 0, 0; first <= limit; second++ {
		if second-first == streak {
			return fmt.Sprintf("%d s", first)
		}
		at := began.Add(time.Duration(second) * time.Second)
		if sleep(ctx, time.Until(at)+time.Second+firstTry) != nil || !l.healthyAt(at) {
			first = second + 1
		}
	}
	return fmt.Sprintf("over %d s", limit)
}

// connect gives each identity a client with default settings and an open connection. They share one secret, which is as long as an API key.
func (l *tenantLoad) connect(ctx context.Context, to *cluster, tenant string, identities, batch int) error {
	l.paths = slices.Repeat([]string{"k"}, batch)
	for i := range identities {
		c, err := to.dial(ctx, fmt.Sprintf("%s/bot/r%d", tenant, i))
		if err != nil {
			return err
		}
		if l.clients = append(l.clients, c); i == 0 {
			if _, err := c.Put(ctx, "k", bench.Value(48), client.PutOptions{}); err != nil {
				return err
			}
		}
		if _, err := c.BatchGet(ctx, l.paths, ""); err != nil {
			return err
		}
	}
	return nil
}

// term returns the highest raft term of any node.
func (c *cluster) term(ctx context.Context) (term float64, _ error) {
	for _, n := range c.nodes {
		sample, err := n.Metrics(ctx)
		if err != nil {
			return 0, err
		}
		term = max(term, sample["hexrd_raft_term"])
	}
	return term, nil
}
