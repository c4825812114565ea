// Command tables measures the tables of test/bench/RESULTS.md, each on a cluster of its own,
// beside Vault, etcd or what the machine can do at most. The targets in test/bench.mk run it.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/hexrdev/hexrd/internal/bench"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	root := &cobra.Command{Use: "bench-tables", SilenceUsage: true, Short: "Measure the tables of test/bench/RESULTS.md"}
	root.AddCommand(newStandardCommand(), newEtcdCommand(), newBrokerCommand(), newStreamsCommand(), newGrowthCommand(), newDiskCommand(), newEchoCommand(), newRaftCommand(),
		newBalancerCommand(), newCallersCommand(), newStartCommand(), newReleaseCommand(), newReleaseKVCommand(),
		newCatchUpCommand(), newVaultCommand(), newFleetCommand(), newLoneCommand(), newAuditCommand(), newOverloadCommand(),
		newFaultsCommand(), newFaultWorkerCommand())
	if err := root.ExecuteContext(ctx); err != nil {
		stop()
		os.Exit(1)
	}
}

// options that every table has.
type options struct {
	hexrd             string
	duration          time.Duration
	rounds            int
	page, out, commit string
}

func (o *options) add(cmd *cobra.Command, duration time.Duration) {
	f := cmd.Flags()
	f.StringVar(&o.hexrd, "hexrd", "bin/hexrd", "the program of the nodes")
	f.DurationVar(&o.duration, "duration", duration, "of each measurement")
	f.StringVar(&o.page, "page", "", "Markdown page whose section is replaced")
	f.StringVar(&o.out, "out", "", "file for the rows as JSON")
	f.StringVar(&o.commit, "commit", "unknown", "what was built, for the report")
}

func (o *options) addRounds(cmd *cobra.Command) {
	cmd.Flags().IntVar(&o.rounds, "rounds", 7, "how often each is done; the median counts")
}

// write prints a report, and puts it where the flags say.
func (o *options) write(r report) error {
	r.commit = o.commit
	_, err := fmt.Print(r.markdown())
	if o.page != "" {
		err = errors.Join(err, r.writePage(o.page))
	}
	if o.out != "" {
		err = errors.Join(err, r.writeJSON(o.out))
	}
	return err
}

func newStandardCommand() *cobra.Command {
	var (
		o options
		s standard
	)
	cmd := &cobra.Command{
		Use: "standard", Short: "Measure hexrd beside what this machine can do at most", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			s.start = func(ctx context.Context) (*run, error) {
				return newRun(ctx, o, "--snapshot-entries", "2048", "--snapshot-interval", "10s") // more often than by default, because they are measured
			}
			if s.run, err = s.start(cmd.Context()); err != nil {
				return err
			}
			defer func() { err = errors.Join(err, s.close()) }()
			began := time.Now()
			rows, err := s.measureAll(cmd.Context())
			if err != nil {
				return err
			}
			return o.write(report{section: "standard", rows: rows, text: fmt.Sprintf(
				"%s. Nodes take a snapshot every 2,048 entries, and %d identities call them. Results are medians of %d rounds of %s. The run took %s.",
				machineName(), identities, o.rounds, o.duration, time.Since(began).Round(time.Second))})
		},
	}
	o.add(cmd, 2*time.Second)
	o.addRounds(cmd)
	f := cmd.Flags()
	f.IntVar(&s.failovers, "failovers", 10, "how often the leader is killed")
	f.IntVar(&s.arrivals, "arrivals", 10_000, "connections of the burst")
	f.IntVar(&s.secrets, "secrets", 20_000, "of the large store; 0: without it")
	f.IntVar(&s.auditRows, "rows", 200_000, "audit rows of the large store")
	return cmd
}

func newEtcdCommand() *cobra.Command {
	var (
		o             options
		program, etcd string
	)
	cmd := &cobra.Command{
		Use: "etcd", Short: "Measure etcd and hexrd in turns, on clusters of their own", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			version, err := etcdVersion(cmd.Context(), etcd)
			if err != nil {
				return err
			}
			r, err := newRun(cmd.Context(), o)
			if err != nil {
				return err
			}
			defer func() { err = errors.Join(err, r.close()) }()
			f, err := r.ServerFiles(bench.Tenant+"/etcd", r.dir)
			if err != nil {
				return err
			}
			rows, err := r.besideEtcd(cmd.Context(), program, "--etcd", etcd, "--dir", r.dir, "--cert", f.Cert, "--key", f.Key, "--bundle", f.Bundle)
			if err != nil {
				return err
			}
			return o.write(report{section: "etcd", onlyRatios: true, rows: rows, text: fmt.Sprintf(
				"%s, etcd %s. Results are medians of %d rounds of %s.",
				machineName(), version, o.rounds, o.duration)})
		},
	}
	o.add(cmd, 2*time.Second)
	o.addRounds(cmd)
	cmd.Flags().StringVar(&program, "driver", "bin/bench-etcd", "the program that drives etcd")
	cmd.Flags().StringVar(&etcd, "etcd", "etcd", "the etcd program")
	return cmd
}

func newGrowthCommand() *cobra.Command {
	var (
		o     options
		steps int
	)
	cmd := &cobra.Command{
		Use: "growth", Short: "Measure how costs grow with what a cluster holds", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			r, err := newRun(cmd.Context(), o, "--snapshot-entries", "200", "--trailing-entries", "200", "--snapshot-interval", "500ms")
			if err != nil {
				return err
			}
			defer func() { err = errors.Join(err, r.close()) }()
			g := growth{run: r, steps: steps}
			if err := g.measureAll(cmd.Context()); err != nil {
				return err
			}
			return o.write(report{section: "growth", rows: g.rows, text: fmt.Sprintf(
				"%s. Results in microseconds are the CPU time of all three nodes per operation, measured for %s with 64 workers (8 for audit queries).", machineName(), o.duration)})
		},
	}
	o.add(cmd, 3*time.Second)
	cmd.Flags().IntVar(&steps, "steps", 3, "sizes of each dimension, each four times the one before")
	return cmd
}

// progress returns standard error if it is a terminal, for a progress line, and otherwise nil.
func progress() *os.File {
	if term.IsTerminal(int(os.Stderr.Fd())) {
		return os.Stderr
	}
	return nil
}
