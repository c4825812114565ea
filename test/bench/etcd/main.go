// Command etcd starts three etcd members on this machine, and runs the measurements that its parent process orders.
// `make bench-etcd` compares hexrd with them.
package main

import (
	"context"
	"crypto/tls"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/bench"
	"github.com/hexrdev/hexrd/test/bench/internal/subprocess"
)

const (
	keys        = 1024
	valueSize   = 1024
	connections = 64 // as many as the load on hexrd has identities
	dialTimeout = 5 * time.Second
	readyWithin = 30 * time.Second
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	if err := run(ctx); err != nil {
		_, _ = fmt.Fprintln(os.Stderr, "bench-etcd:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context) (err error) {
	var id client.Config
	dir := flag.String("dir", "", "directory of the members")
	program := flag.String("etcd", "etcd", "the etcd program")
	flag.StringVar(&id.CertFile, "cert", "", "certificate of members and clients, as PEM")
	flag.StringVar(&id.KeyFile, "key", "", "its private key")
	flag.StringVar(&id.BundleFile, "bundle", "", "the authorities")
	flag.Parse()
	members, err := startMembers(ctx, *program, *dir, id)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, members.stop()) }()
	mtls, err := bench.LoadTLS(id)
	if err != nil {
		return err
	}
	l := &load{members: members, tls: mtls.Client}
	if err := l.prepare(ctx); err != nil {
		return err
	}
	return subprocess.Obey(ctx, os.Stdin, os.Stdout, "etcd", l.measure)
}

// load is gets and puts through the Go client of etcd.
type load struct {
	members *members
	tls     *tls.Config
}

func (l *load) dial(endpoint string) (*clientv3.Client, error) {
	return clientv3.New(clientv3.Config{
		Endpoints: []string{"https://" + endpoint}, TLS: l.tls.Clone(), DialTimeout: dialTimeout, Logger: zap.NewNop(),
	})
}

func value() string { return string(bench.Value(valueSize)) }

// prepare writes the keys; it waits for a leader.
func (l *load) prepare(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, readyWithin)
	defer cancel()
	c, err := l.dial(l.members.clients[0])
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	for n := 0; n < keys; {
		_, err := c.Put(ctx, bench.Path(n), value())
		switch {
		case err == nil:
			n++
		case ctx.Err() != nil:
			return fmt.Errorf("write keys: %w", err)
		}
	}
	return nil
}

// endpoints returns the members that a target stands for.
func (l *load) endpoints(ctx context.Context, target string) ([]string, error) {
	if target == bench.All {
		return l.members.clients, nil
	}
	leader, err := l.leader(ctx)
	if err != nil {
		return nil, err
	}
	if target == bench.Follower {
		leader = (leader + 1) % len(l.members.clients)
	}
	return l.members.clients[leader : leader+1], nil
}

func (l *load) leader(ctx context.Context) (int, error) {
	for i, endpoint := range l.members.clients {
		c, err := l.dial(endpoint)
		if err != nil {
			return 0, err
		}
		s, err := c.Status(ctx, "https://"+endpoint)
		_ = c.Close()
		if err == nil && s.Leader == s.Header.MemberId {
			return i, nil
		}
	}
	return 0, errors.New("no member leads")
}

// measure carries out an order. Its reads are linearizable, which is etcd's default.
func (l *load) measure(ctx context.Context, o subprocess.Order) (bench.Rate, error) {
	endpoints, err := l.endpoints(ctx, o.Target)
	if err != nil {
		return bench.Rate{}, err
	}
	clients, err := bench.Connect(o.Workers, connections, endpoints, func(_ int, endpoint string) (*clientv3.Client, error) {
		return l.dial(endpoint)
	})
	if err != nil {
		return bench.Rate{}, err
	}
	defer func() { _ = clients.Close() }()
	v := value()
	drive := bench.Load{Workers: o.Workers, Duration: o.Duration, WarmUp: o.WarmUp}
	return drive.Drive(ctx, func(ctx context.Context, w int) error {
		k := bench.Path(rand.IntN(keys))
		if o.Workload == bench.Put {
			_, err := clients.OfWorker[w].Put(ctx, k, v)
			return err
		}
		got, err := clients.OfWorker[w].Get(ctx, k)
		if err == nil && len(got.Kvs) != 1 {
			return errors.New("the key is gone")
		}
		return err
	})
}
