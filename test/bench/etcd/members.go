package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/dev"
)

const (
	memberCount = 3
	stopWithin  = 10 * time.Second
)

// members are three processes of etcd, with mutual TLS for clients and peers.
type members struct {
	clients   []string // host:port
	processes []*exec.Cmd
}

func startMembers(ctx context.Context, program, dir string, id client.Config) (*members, error) {
	m, ports := &members{}, dev.NewPorts()
	var peers, cluster []string
	for i := range memberCount {
		addr, err1 := ports.Free(ctx)
		peer, err2 := ports.Free(ctx)
		if err := errors.Join(err1, err2); err != nil {
			return nil, err
		}
		m.clients, peers = append(m.clients, addr), append(peers, "https://"+peer)
		cluster = append(cluster, fmt.Sprintf("m%d=https://%s", i+1, peer))
	}
	for i, addr := range m.clients {
		if err := m.start(program, dir, id, i, "https://"+addr, peers[i], strings.Join(cluster, ",")); err != nil {
			return nil, errors.Join(err, m.stop())
		}
	}
	return m, nil
}

func (m *members) start(program, dir string, id client.Config, i int, url, peer, cluster string) error {
	name := fmt.Sprintf("m%d", i+1)
	log, err := os.Create(filepath.Join(dir, "etcd-"+name+".log"))
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }()
	cmd := exec.Command(program, "--name", name, "--data-dir", filepath.Join(dir, "etcd-"+name),
		"--listen-client-urls", url, "--advertise-client-urls", url,
		"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
		"--initial-cluster", cluster, "--initial-cluster-state", "new",
		"--client-cert-auth", "--trusted-ca-file", id.BundleFile, "--cert-file", id.CertFile, "--key-file", id.KeyFile,
		"--peer-client-cert-auth", "--peer-trusted-ca-file", id.BundleFile, "--peer-cert-file", id.CertFile, "--peer-key-file", id.KeyFile)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start etcd: %w", err)
	}
	m.processes = append(m.processes, cmd)
	return nil
}

func (m *members) stop() error {
	var errs []error
	for _, p := range m.processes {
		_ = p.Process.Signal(syscall.SIGTERM)
		force := time.AfterFunc(stopWithin, func() { _ = p.Process.Kill() })
		err := p.Wait()
		force.Stop()
		var exit *exec.ExitError
		if !errors.As(err, &exit) { // an exit status is expected after the signal
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}
