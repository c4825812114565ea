package broker

import (
	"context"
	"net"
	"sync"

	"google.golang.org/grpc/test/bufconn"

	"github.com/hexrdev/hexrd/broker/front"
)

// ServeFront serves the broker to one agent's programs on l, through a front in this process, until ctx ends. It sets the front's
// Dial and Broker itself. Config.Logger also gets the front's refusals.
func (b *Broker) ServeFront(ctx context.Context, l net.Listener, c front.Config) error {
	between := bufconn.Listen(64 << 10)
	var serving sync.WaitGroup
	defer serving.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	serving.Go(func() { _ = b.Serve(ctx, between) })
	c.Dial, c.Broker, c.Refusals = between.DialContext, b.cfg.ID, b.log
	return front.New(c).Serve(ctx, l)
}
