package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// laptop is a dev cluster, its broker, and a program under `hexrd run --proxy` that lends its route to the benchmark. It uses only
// the command line, so that a released hexrd can run it too.
type laptop struct {
	hexrd string
	env   []string // start adds to it
	route route

	home    string
	running []*exec.Cmd
	input   io.Closer // of the program, which exits when it closes
}

// site is a host that the laptop's key may go to.
type site struct {
	host, address string
	ca            []byte // PEM
}

func (l *laptop) start(ctx context.Context, nodes int, sites ...site) (err error) {
	if l.home, err = os.MkdirTemp("", "hexrd-bench-"); err != nil {
		return err
	}
	var cas []byte
	var connectTo []string
	put := []string{"put", "key", "--tenant", "bench", "--broker", "custom"}
	for _, s := range sites {
		cas = append(cas, s.ca...)
		connectTo = append(connectTo, s.host+":443="+s.address)
		put = append(put, "--to", "https://"+s.host)
	}
	ca := filepath.Join(l.home, "ca.pem")
	if err := os.WriteFile(ca, cas, 0o600); err != nil {
		return err
	}
	l.env = append(l.env,
		"HOME="+l.home, "PATH="+os.Getenv("PATH"), "HEXRD_UPSTREAM_CA="+ca, "HEXRD_PRIVATE=127.0.0.1/32",
		"HEXRD_CONNECT_TO="+strings.Join(connectTo, ","),
	)
	if err := l.startCluster(ctx, nodes); err != nil {
		return err
	}
	if err := errors.Join(
		l.as(ctx, operator, "settings", "set", "rate_per_second", "1000000"),
		l.as(ctx, operator, "settings", "set", "rate_burst", "1000000"),
		l.as(ctx, "/hexr/provisioner/bench/ci", put...),
	); err != nil {
		return err
	}
	return l.startProgram(ctx)
}

func (l *laptop) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, l.hexrd, args...)
	cmd.Env = l.env
	return cmd
}

func (l *laptop) background(cmd *exec.Cmd) error {
	cmd.Stderr = os.Stderr
	l.running = append(l.running, cmd)
	return cmd.Start()
}

// as runs a command of hexrd with an identity, and with the service's key as its input.
func (l *laptop) as(ctx context.Context, id string, args ...string) error {
	cmd := l.command(ctx, append([]string{"dev", "exec", id, "--", l.hexrd}, args...)...)
	cmd.Stdin = strings.NewReader(serviceKey)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", cmd, err, out)
	}
	return nil
}

func (l *laptop) startCluster(ctx context.Context, nodes int) error {
	if err := l.background(l.command(context.WithoutCancel(ctx), "dev", "--nodes", strconv.Itoa(nodes))); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for l.command(ctx, "dev", "nodes").Run() != nil {
		if err := sleep(ctx, 200*time.Millisecond); err != nil {
			return fmt.Errorf("waiting for the dev cluster: %w", err)
		}
	}
	return nil
}

func (l *laptop) startProgram(ctx context.Context) error {
	cmd := l.command(ctx, "run", "--as", "bench/agent", "--proxy", "--env", "KEY=key", "--", "sh", "-c", "echo $HTTPS_PROXY $SSL_CERT_FILE $KEY; cat", l.home)
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if l.input, err = cmd.StdinPipe(); err != nil {
		return err
	}
	if err := l.background(cmd); err != nil {
		return err
	}
	var proxy, caFile string
	if _, err := fmt.Fscanln(out, &proxy, &caFile, &l.route.key); err != nil {
		return fmt.Errorf("%s: %w", cmd, err)
	}
	ca, err := os.ReadFile(caFile)
	l.route.transport = keptConnections(ca)
	l.route.transport.Proxy = func(*http.Request) (*url.URL, error) { return url.Parse(proxy) }
	return err
}

// close also undoes a start that failed.
func (l *laptop) close(ctx context.Context) (err error) {
	if l.input != nil {
		err = l.input.Close()
	}
	if len(l.running) > 0 {
		err = errors.Join(err, l.command(context.WithoutCancel(ctx), "dev", "stop").Run())
	}
	for _, cmd := range l.running {
		err = errors.Join(err, cmd.Wait())
	}
	return errors.Join(err, os.RemoveAll(l.home))
}
