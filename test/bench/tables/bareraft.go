package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	wal "github.com/hashicorp/raft-wal"
	"github.com/spf13/cobra"
	"go.etcd.io/bbolt"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/bench"
	"github.com/hexrdev/hexrd/test/bench/internal/subprocess"
)

const (
	entryBytes   = 512 // about the size of an entry with one get
	raftTimeout  = 10 * time.Second
	raftLogCache = 512
)

// bareRaft is a raft server over mutual TLS whose state machine does nothing. It has a node's log store and timers, so
// it shows the least that an append can cost.
type bareRaft struct {
	raft  *raft.Raft
	close []io.Closer
}

// bareConfig of a bareRaft.
type bareConfig struct {
	ID       string
	Peers    []string // ID=ADDR of all servers, this one included
	Dir      string
	Identity client.Config
}

// openBareRaft starts one of the servers.
func openBareRaft(ctx context.Context, c bareConfig) (*bareRaft, error) {
	mtls, err := bench.LoadTLS(c.Identity)
	if err != nil {
		return nil, err
	}
	var conf raft.Configuration
	own := ""
	for _, p := range c.Peers {
		peer, addr, ok := strings.Cut(p, "=")
		if !ok {
			return nil, errors.New("peers: use ID=ADDR")
		}
		if peer == c.ID {
			own = addr
		}
		conf.Servers = append(conf.Servers, raft.Server{ID: raft.ServerID(peer), Address: raft.ServerAddress(addr)})
	}
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", own)
	if err != nil {
		return nil, fmt.Errorf("listen: %w", err)
	}
	b := &bareRaft{}
	stable, logs, err := openBare(c)
	if err != nil {
		return nil, errors.Join(err, listener.Close())
	}
	b.close = []io.Closer{stable, logs}
	cached, err := raft.NewLogCache(raftLogCache, logs)
	if err != nil {
		return nil, err
	}
	cfg := raft.DefaultConfig()
	cfg.LocalID, cfg.Logger, cfg.NoLegacyTelemetry = raft.ServerID(c.ID), hclog.NewNullLogger(), true
	cfg.CommitTimeout = 25 * time.Millisecond
	snaps := raft.NewInmemSnapshotStore()
	if err := raft.BootstrapCluster(cfg, cached, stable, snaps, nil, conf); err != nil {
		return nil, fmt.Errorf("bootstrap: %w", err)
	}
	trans := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: tlsStream{tls.NewListener(listener, mtls.Server), mtls.Client}, MaxPool: 3, Timeout: raftTimeout, Logger: cfg.Logger,
	})
	b.raft, err = raft.NewRaft(cfg, nothing{}, cached, stable, snaps, trans)
	return b, err
}

// newRaftCommand is the child process that runs one bareRaft for the standard table.
func newRaftCommand() *cobra.Command {
	var c bareConfig
	cmd := &cobra.Command{
		Use: "serve-raft", Hidden: true, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			b, err := openBareRaft(cmd.Context(), c)
			if err != nil {
				return err
			}
			return errors.Join(subprocess.Obey(cmd.Context(), os.Stdin, os.Stdout, c.ID, b.measure), b.Close())
		},
	}
	cmd.Flags().StringVar(&c.ID, "id", "", "")
	cmd.Flags().StringSliceVar(&c.Peers, "peers", nil, "")
	cmd.Flags().StringVar(&c.Dir, "dir", "", "")
	addIdentity(cmd, &c.Identity)
	return cmd
}

type bareLog interface {
	raft.LogStore
	io.Closer
}

func openBare(c bareConfig) (stable *raftboltdb.BoltStore, logs bareLog, err error) {
	bolt := func(name string) (*raftboltdb.BoltStore, error) {
		return raftboltdb.New(raftboltdb.Options{
			Path:        filepath.Join(c.Dir, name),
			BoltOptions: &bbolt.Options{FreelistType: bbolt.FreelistMapType, NoFreelistSync: true},
		})
	}
	if err := os.MkdirAll(c.Dir, 0o700); err != nil {
		return nil, nil, err
	}
	if stable, err = bolt("stable.db"); err != nil {
		return nil, nil, err
	}
	dir := filepath.Join(c.Dir, "wal")
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, nil, err
	}
	logs, err = wal.Open(dir, wal.WithLogger(hclog.NewNullLogger()))
	return stable, logs, err
}

// measure appends entries with the order's workers. It fails unless this server leads.
func (b *bareRaft) measure(ctx context.Context, o subprocess.Order) (bench.Rate, error) {
	if b.raft.State() != raft.Leader {
		return bench.Rate{}, errNotLeader
	}
	entry := bench.Value(entryBytes)
	load := bench.Load{Workers: o.Workers, Duration: o.Duration, WarmUp: o.WarmUp}
	return load.Drive(ctx, func(context.Context, int) error { return b.raft.Apply(entry, raftTimeout).Error() })
}

var errNotLeader = errors.New("this server does not lead")

func (b *bareRaft) Close() error {
	err := b.raft.Shutdown().Error()
	for _, c := range b.close {
		err = errors.Join(err, c.Close())
	}
	return err
}

// nothing is a state machine without a state.
type nothing struct{}

func (nothing) Apply(*raft.Log) any                  { return nil }
func (nothing) Snapshot() (raft.FSMSnapshot, error)  { return nothing{}, nil }
func (nothing) Restore(snapshot io.ReadCloser) error { return snapshot.Close() }
func (nothing) Persist(sink raft.SnapshotSink) error { return sink.Close() }
func (nothing) Release()                             {}

// tlsStream is raft's stream layer, over mutual TLS.
type tlsStream struct {
	net.Listener
	client *tls.Config
}

func (s tlsStream) Dial(addr raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return (&tls.Dialer{Config: s.client}).DialContext(ctx, "tcp", string(addr))
}
