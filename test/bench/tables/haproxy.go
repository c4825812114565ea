package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/hexrdev/hexrd/internal/dev"
)

const (
	balancerAddr = "127.0.0.1:7443"
	// firewalledGroup is the group ID of the processes that reach only the load balancer.
	firewalledGroup = "7443"

	haproxyConfig = `global
  maxconn 400
  stats socket %s
listen hexrd
  mode tcp
  bind %s
  balance roundrobin
  timeout connect 1s
  timeout client 1h
  timeout server 1h
  option redispatch 1
  option httpchk GET /health/ready
  default-server check check-ssl verify none inter 1s fall 2 rise 1
`
)

// firewall drops what firewalledGroup sends to any port but the load balancer's. It only changes a new network namespace.
func firewall(ctx context.Context) error {
	links, err := net.Interfaces()
	if err != nil {
		return err
	}
	for _, link := range links {
		if link.Flags&net.FlagUp != 0 {
			return errors.New("this benchmark changes the firewall, so it needs a new network namespace: use `make bench-failover`")
		}
	}
	_, port, _ := net.SplitHostPort(balancerAddr)
	for _, command := range [][]string{
		{"ip", "link", "set", "lo", "up"},
		{"iptables", "-A", "OUTPUT", "-p", "tcp", "!", "--dport", port, "-m", "owner", "--gid-owner", firewalledGroup, "-j", "DROP"},
	} {
		if out, err := exec.CommandContext(ctx, command[0], command[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w: %s", command[0], err, out)
		}
	}
	return nil
}

func (c *cluster) haproxyFile(extension string) string {
	return filepath.Join(c.dir, "haproxy."+extension)
}

func (c *cluster) startHAProxy() (*dev.Process, error) {
	config := fmt.Appendf(nil, haproxyConfig, c.haproxyFile("sock"), balancerAddr)
	for _, n := range c.nodes {
		config = fmt.Appendf(config, "  server %s %s\n", n.ID, n.Addr)
	}
	if err := os.WriteFile(c.haproxyFile("cfg"), config, 0o600); err != nil {
		return nil, err
	}
	return dev.StartProcess(dev.Command{Program: "haproxy", Args: []string{"-db", "-f", c.haproxyFile("cfg")}, LogFile: c.haproxyFile("log")})
}

// awaitHAProxy waits until every node has passed its last health check.
func (c *cluster) awaitHAProxy(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, failoverLimit)
	defer cancel()
	for strings.Count(c.haproxyStats(ctx), "L7OK") < len(c.nodes) {
		if err := sleep(ctx, 50*time.Millisecond); err != nil {
			log, _ := os.ReadFile(c.haproxyFile("log"))
			return fmt.Errorf("wait for HAProxy's health checks: %w\n%s", err, log)
		}
	}
	return nil
}

// haproxyStats is empty until HAProxy has started.
func (c *cluster) haproxyStats(ctx context.Context) string {
	conn, err := new(net.Dialer).DialContext(ctx, "unix", c.haproxyFile("sock"))
	if err != nil {
		return ""
	}
	defer func() { _ = conn.Close() }()
	_ = conn.SetDeadline(time.Now().Add(time.Second))
	_, _ = io.WriteString(conn, "show stat\n")
	stats, _ := io.ReadAll(conn)
	return string(stats)
}
