package dev

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/egress"
	"github.com/hexrdev/hexrd/internal/trust"
	"github.com/hexrdev/hexrd/internal/unixsocket"
)

const (
	brokerStart = 20 * time.Second
	maxBrokers  = 16 // for each tenant
)

// broker is the process that uses the secrets of a tenant's agents: `hexrd broker`.
type broker struct {
	child
	socket   string
	workload *WorkloadServer
}

// Broker returns the socket of a tenant's broker, which it starts if it doesn't run.
func (c *Cluster) Broker(ctx context.Context, tenant string) (string, error) {
	return c.brokerFor(ctx, brokerRequest{Tenant: tenant})
}

// brokerFor keeps a broker for each proxy and set of CAs. The cluster outlives shells and moves between networks, and a run
// must not change the route of other programs.
func (c *Cluster) brokerFor(ctx context.Context, r brokerRequest) (string, error) {
	r.digest = r.CAs.Digest()
	for first := true; ; first = false {
		b, err := c.startBroker(ctx, r)
		if err != nil {
			return "", err
		}
		if err = b.await(ctx); err == nil {
			return b.socket, nil
		}
		if !first || b.process.Running() { // otherwise it may have been an earlier broker that was stopping
			return "", fmt.Errorf("the broker of %s: %w; its log is %s", r.Tenant, err, c.layout.brokerLog(r.Tenant))
		}
	}
}

// startBroker returns a copy, because a concurrent call may replace the process.
func (c *Cluster) startBroker(ctx context.Context, r brokerRequest) (*broker, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	b, tenant := c.brokers[r], r.Tenant
	if b == nil {
		b = &broker{child: child{name: "the broker of " + tenant}}
		name, err := c.nameBroker(r)
		if err != nil {
			return nil, err
		}
		if b.socket, err = socketPath(c.cfg.Dir, "broker-"+name+".sock"); err != nil {
			return nil, err
		}
		if b.workload, err = c.serveIdentity(ctx, "/hexr/broker/"+tenant+"/dev", "broker-id-"+name+".sock", false); err != nil {
			return nil, err
		}
		c.brokers[r] = b
	}
	if b.process != nil && b.process.Running() {
		return new(*b), nil
	}
	err := c.startChild(&b.child, Command{
		Args: append([]string{"broker", "--listen", b.socket}, c.cfg.BrokerArgs...), LogFile: c.layout.brokerLog(tenant),
		Env: append(r.env(), client.SocketEnv+"="+b.workload.Address(), client.AddrEnv+"="+strings.Join(c.addresses(), ",")),
	})
	return new(*b), err
}

// env returns the broker's flags as variables. If a run's program started this cluster, it drops the CAs that the run has set.
func (r brokerRequest) env() []string {
	env := append(r.Proxy.BrokerEnv(), "HEXRD_LISTEN_TLS=", "HEXRD_LAPTOP=true", "HEXRD_LAPTOP_CAS="+string(r.CAs))
	if _, inRun := os.LookupEnv(trust.ShellEnv); inRun {
		env = append(env, "SSL_CERT_FILE=", "SSL_CERT_DIR=")
	}
	if slices.Contains(strings.Split(os.Getenv(egress.RunVariablesEnv), ","), "HEXRD_UPSTREAM_CA") {
		env = append(env, "HEXRD_UPSTREAM_CA=")
	}
	return env
}

// nameBroker returns the name for a new broker's sockets. Every user can see it, so it is no hash of the proxy's password.
func (c *Cluster) nameBroker(r brokerRequest) (string, error) {
	if r.Proxy == (egress.Proxy{}) && r.CAs == "" {
		return short(r.Tenant), nil
	}
	n := 0
	for other := range c.brokers {
		if other.Tenant == r.Tenant && (other.CAs == "") == (r.CAs == "") { // Control.Broker falls back to one without CAs
			n++
		}
	}
	if n >= maxBrokers {
		return "", fmt.Errorf("the dev cluster already has brokers for %d proxy settings: run `hexrd dev stop%s`, then try again. Your secrets are kept", n, DirFlag(c.cfg.Dir))
	}
	return short(fmt.Sprint(r.Tenant, "/", len(c.brokers))), nil
}

// await returns once the broker accepts connections.
func (b *broker) await(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, brokerStart)
	defer cancel()
	return b.process.await(ctx, func() bool { return unixsocket.Listens(ctx, b.socket) })
}

func (b *broker) stop() {
	if b.process != nil {
		b.process.end(syscall.SIGINT) // after SIGTERM it would wait for its programs
	}
	_ = b.workload.Close()
}
