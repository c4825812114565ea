package dev

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/unixsocket"
)

const brokerStart = 20 * time.Second

// broker is the process that uses the secrets of a tenant's agents: `hexrd broker`.
type broker struct {
	socket   string
	workload *WorkloadServer
	process  *Process
}

// Broker returns the socket of a tenant's broker, which it starts if it doesn't run.
func (c *Cluster) Broker(ctx context.Context, tenant string) (string, error) {
	b, err := c.startBroker(ctx, tenant)
	if err != nil {
		return "", err
	}
	if err := b.await(ctx); err != nil {
		return "", fmt.Errorf("the broker of %s: %w; its log is %s", tenant, err, c.layout.brokerLog(tenant))
	}
	return b.socket, nil
}

func (c *Cluster) startBroker(ctx context.Context, tenant string) (*broker, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := c.brokers[tenant]
	if b == nil {
		b = &broker{}
		var err error
		if b.socket, err = socketPath(c.cfg.Dir, "broker-"+short(tenant)+".sock"); err != nil {
			return nil, err
		}
		if b.workload, err = c.serveIdentity(ctx, "/hexr/broker/"+tenant+"/dev", "broker-id-"+short(tenant)+".sock", false); err != nil {
			return nil, err
		}
		c.brokers[tenant] = b
	}
	if b.process != nil && b.process.Running() {
		return b, nil
	}
	var err error
	b.process, err = c.startProcess(Command{
		Args: append([]string{"broker", "--listen", b.socket}, c.cfg.BrokerArgs...), LogFile: c.layout.brokerLog(tenant),
		Env: []string{client.SocketEnv + "=" + b.workload.Address(), client.AddrEnv + "=" + strings.Join(c.addresses(), ",")},
	})
	return b, err
}

// await returns once the broker accepts connections.
func (b *broker) await(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, brokerStart)
	defer cancel()
	return b.process.await(ctx, func() bool { return unixsocket.Listens(ctx, b.socket) })
}

func (b *broker) stop() {
	if b.process != nil {
		b.process.Stop()
	}
	_ = b.workload.Close()
}
