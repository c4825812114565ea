package testcluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/hexrdev/hexrd/internal/dev"
)

// Shared is one node process for all tests of a package that only need a fresh tenant. The zero value starts it on first
// use. TestMain must call Close.
type Shared struct {
	start   sync.Once
	dir     string
	cluster *dev.Cluster
	err     error
	tenants atomic.Int64
}

// Tenant returns the cluster, and the name of a tenant that nobody has used. If the test fails, it shows the node's log.
func (s *Shared) Tenant(t testing.TB) (*Processes, string) {
	t.Helper()
	program := Program(t)
	s.start.Do(func() {
		if s.dir, s.err = os.MkdirTemp("", "hx"); s.err == nil {
			s.cluster, s.err = dev.Start(context.WithoutCancel(t.Context()), dev.Config{Dir: s.dir, Nodes: 1, Program: program, Ports: ports})
		}
	})
	p := &Processes{Cluster: s.cluster, Dir: s.dir, t: t}
	t.Cleanup(func() {
		if t.Failed() {
			p.showLogs()
		}
	})
	if s.err != nil {
		t.Fatal(s.err)
	}
	return p, fmt.Sprint("tenant-", s.tenants.Add(1))
}

// Close stops the node and deletes its files. Call it after the last test has ended.
func (s *Shared) Close() error {
	var err error
	if s.cluster != nil {
		err = s.cluster.Close()
	}
	return errors.Join(err, os.RemoveAll(s.dir))
}
