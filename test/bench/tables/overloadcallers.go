package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/bench"
)

// overloadPath is the one secret of each tenant. Its value is as long as an API key.
const overloadPath = "k"

// caller makes one call, with its client's default retries.
type caller func(context.Context) error

// newCaller makes the caller of one identity. Its connections close when ctx ends.
type newCaller func(ctx context.Context, r *overloadRun, identity client.Config) (caller, error)

// newTenant stores a tenant's secret, and returns a connected caller for each of its identities.
func (r *overloadRun) newTenant(ctx context.Context, tenant string, identities int, connect newCaller) (callers []caller, _ error) {
	c := r.cluster
	writer, err := c.dial(ctx, tenant+"/bot/r0")
	if err != nil {
		return nil, err
	}
	_, err = writer.Put(ctx, overloadPath, bench.Value(48), client.PutOptions{})
	if err = errors.Join(err, writer.Close()); err != nil {
		return nil, err
	}
	for i := range identities {
		identity, err := c.mint(fmt.Sprintf("%s/bot/r%d", tenant, i))
		if err != nil {
			return nil, err
		}
		identity.Addrs = c.Addresses()
		call, err := connect(ctx, r, identity)
		if err != nil {
			return nil, err
		}
		callers = append(callers, call)
	}
	var first errgroup.Group
	first.SetLimit(16)
	for _, call := range callers {
		first.Go(func() error { return call(ctx) })
	}
	return callers, first.Wait()
}

// sessionGetter calls Get, which the Go client sends over a session.
func sessionGetter(ctx context.Context, _ *overloadRun, identity client.Config) (caller, error) {
	c, err := dialUntilDone(ctx, identity)
	return func(ctx context.Context) error {
		_, err := c.Get(ctx, overloadPath)
		return err
	}, err
}

// batchGetter calls BatchGet, which the Go client sends over gRPC.
func batchGetter(paths int) newCaller {
	batch := slices.Repeat([]string{overloadPath}, paths)
	return func(ctx context.Context, _ *overloadRun, identity client.Config) (caller, error) {
		c, err := dialUntilDone(ctx, identity)
		return func(ctx context.Context) error {
			results, err := c.BatchGet(ctx, batch, "")
			for _, r := range results {
				err = errors.Join(err, r.Err)
			}
			return err
		}, err
	}
}

func dialUntilDone(ctx context.Context, identity client.Config) (*client.Client, error) {
	c, err := client.Dial(ctx, identity)
	if err == nil {
		context.AfterFunc(ctx, func() { _ = c.Close() })
	}
	return c, err
}

// newObservers returns a readiness probe for each node, and an operator who connects to ask for the members, as `hexrd status` does.
func newObservers(c *cluster) (probes, status []caller, _ error) {
	identity, err := c.mint(operator)
	if err != nil {
		return nil, nil, err
	}
	identity.Addrs = c.Addresses()
	secure, err := bench.LoadTLS(identity)
	if err != nil {
		return nil, nil, err
	}
	prober := &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{TLSClientConfig: secure.Client}}
	for _, addr := range identity.Addrs {
		probes = append(probes, func(ctx context.Context) error {
			req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+addr+"/health/ready", nil)
			if err != nil {
				return err
			}
			return requireOK(prober.Do(req)) //nolint:bodyclose // requireOK does
		})
	}
	return probes, []caller{func(ctx context.Context) error {
		op, err := client.Dial(ctx, identity)
		if err != nil {
			return err
		}
		_, err = op.Members(ctx)
		return errors.Join(err, op.Close())
	}}, nil
}

// requireOK reads and closes a response.
func requireOK(resp *http.Response, err error) error {
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	if _, err := io.Copy(io.Discard, resp.Body); err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK {
		return errors.New(resp.Status)
	}
	return nil
}
