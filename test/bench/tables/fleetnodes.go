package main

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/bench"
)

const (
	fleetAddr   = "hexrd.test:7443"
	fleetDomain = "fleet.example"
	fleetWait   = 2 * time.Minute
	scrapeWait  = 500 * time.Millisecond
)

// fleetNodes is three nodes on default settings behind one DNS name, as with a headless Service. They need their own network
// namespace, whose /etc/hosts is ../replicas/hosts.
type fleetNodes struct {
	hexrd, dir string
	nodes      []bench.Node
	processes  [3]*exec.Cmd
	operator   *client.Client
}

func startFleetNodes(ctx context.Context, hexrd string) (_ *fleetNodes, err error) {
	f := &fleetNodes{}
	if f.hexrd, err = filepath.Abs(hexrd); err != nil {
		return nil, err
	}
	if f.dir, err = os.MkdirTemp("", "hexrd-fleet-"); err != nil {
		return nil, err
	}
	if err := f.initialize(ctx); err != nil {
		return nil, errors.Join(err, f.close())
	}
	return f, nil
}

func (f *fleetNodes) initialize(ctx context.Context) (err error) {
	var members []string
	for i := range f.processes {
		id := fmt.Sprint("n", i+1)
		n := bench.Node{ID: id, Addr: fmt.Sprintf("127.0.0.%d:7443", i+2), Admin: f.file(id + ".sock")}
		f.nodes, members = append(f.nodes, n), append(members, n.ID+"="+n.Addr)
	}
	if err := f.run(ctx, "cert", "init", fleetDomain, "--nodes", strings.Join(members, ","), "--operator", "op"); err != nil {
		return err
	}
	if err := errors.Join(f.start(ctx, 0), f.start(ctx, 1), f.start(ctx, 2), f.run(ctx, "init", "--from", ".")); err != nil {
		return err
	}
	if f.operator, err = f.dial(ctx, f.file("op/cert.pem")); err != nil {
		return err
	}
	return f.awaitSpare(ctx)
}

func (f *fleetNodes) close() error {
	if f.operator != nil {
		_ = f.operator.Close()
	}
	for i, p := range f.processes {
		if p != nil {
			_ = f.stop(i, syscall.SIGKILL) // it may be down already
		}
	}
	return os.RemoveAll(f.dir)
}

func (f *fleetNodes) file(name string) string { return filepath.Join(f.dir, name) }

func (f *fleetNodes) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, f.hexrd, args...)
	cmd.Dir, cmd.Env = f.dir, []string{"HOME=" + f.dir}
	return cmd
}

func (f *fleetNodes) run(ctx context.Context, args ...string) error {
	if out, err := f.command(ctx, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("hexrd %s: %w: %s", args[0], err, out)
	}
	return nil
}

func (f *fleetNodes) start(ctx context.Context, i int) error {
	n := f.nodes[i]
	cmd := f.command(ctx, "start", "--config", n.ID+"/hexrd.yaml", "--bind", n.Addr, "--admin-socket", n.Admin)
	if err := cmd.Start(); err != nil {
		return err
	}
	f.processes[i] = cmd
	return nil
}

// stop returns when the node has exited.
func (f *fleetNodes) stop(i int, signal syscall.Signal) error {
	if err := f.processes[i].Process.Signal(signal); err != nil {
		return err
	}
	if err := f.processes[i].Wait(); signal != syscall.SIGKILL {
		return err
	}
	return nil
}

// restart returns when the node has caught up.
func (f *fleetNodes) restart(ctx context.Context, i int) error {
	if err := f.start(ctx, i); err != nil {
		return err
	}
	return f.awaitSpare(ctx)
}

// awaitSpare waits until the cluster tolerates the loss of a node.
func (f *fleetNodes) awaitSpare(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, fleetWait)
	defer cancel()
	for sleep(ctx, 500*time.Millisecond) == nil {
		if members, _ := f.operator.Members(ctx); members.GetFailuresBorne() > 0 {
			return nil
		}
	}
	return fmt.Errorf("wait for three current voters: %w", ctx.Err())
}

// metric returns each node's value of a series, or 0 for a node that is down or hangs.
func (f *fleetNodes) metric(ctx context.Context, series string) []float64 {
	values := make([]float64, len(f.nodes))
	for i, n := range f.nodes {
		ctx, cancel := context.WithTimeout(ctx, scrapeWait)
		page, _ := n.Get(ctx, "/metrics")
		cancel()
		_, rest, _ := strings.Cut(string(page), "\n"+series+" ")
		_, _ = fmt.Sscan(rest, &values[i])
	}
	return values
}

// keyFile holds the key of every caller.
func (f *fleetNodes) keyFile() string { return f.file("op/key.pem") }

// issue writes a certificate for a SPIFFE ID's path, and returns its file. `hexrd cert issue` would take minutes for a fleet.
func (f *fleetNodes) issue(path string) (string, error) {
	ca, caErr := tls.LoadX509KeyPair(f.file("ca.pem"), f.file("ca.key"))
	model, modelErr := tls.LoadX509KeyPair(f.file("op/cert.pem"), f.keyFile())
	if err := errors.Join(caErr, modelErr); err != nil {
		return "", err
	}
	leaf := model.Leaf
	leaf.SerialNumber, leaf.URIs = nil, []*url.URL{{Scheme: "spiffe", Host: fleetDomain, Path: path}}
	der, err := x509.CreateCertificate(rand.Reader, leaf, ca.Leaf, leaf.PublicKey, ca.PrivateKey)
	if err != nil {
		return "", err
	}
	file := f.file(url.PathEscape(path))
	return file, os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600)
}

func (f *fleetNodes) dial(ctx context.Context, cert string) (*client.Client, error) {
	return client.Dial(ctx, client.Config{Addrs: []string{fleetAddr}, CertFile: cert, KeyFile: f.keyFile(), BundleFile: f.file("ca.pem")})
}

// put writes a new version of the secret that a tenant's agents read.
func (f *fleetNodes) put(ctx context.Context, tenant string) error {
	cert, err := f.issue("/hexr/provisioner/" + tenant + "/bench")
	if err != nil {
		return err
	}
	c, err := f.dial(ctx, cert)
	if err != nil {
		return err
	}
	_, err = c.Put(ctx, "k", []byte(rand.Text()), client.PutOptions{Scope: "spiffe://" + fleetDomain + "/agent/" + tenant + "/*"})
	return errors.Join(err, c.Close())
}
