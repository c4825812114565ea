package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/dev"
)

const hiddenPath = "hidden"

// startBroker gives the busy tenant a hidden key, a service that answers at once, and one broker process. They end with ctx.
func (r *overloadRun) startBroker(ctx context.Context) error {
	service, err := dev.ServeHTTPS(http.HandlerFunc(answerKey), nearHost)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = service.Close() })
	ca := filepath.Join(r.cluster.dir, "service.pem")
	identity, err := r.cluster.mint("/hexr/broker/busy/b1")
	if err = errors.Join(err, os.WriteFile(ca, service.Certificate, 0o600), r.hideKey(ctx)); err != nil {
		return err
	}
	identity.Addrs = r.cluster.Addresses()
	cmd := exec.CommandContext(ctx, r.program, "broker", "--listen", r.brokerSocket(),
		"--upstream-ca", ca, "--private", "127.0.0.1/32", "--connect-to", nearHost+":443="+service.Address)
	cmd.Env = identityEnv(identity)
	if err := cmd.Start(); err != nil {
		return err
	}
	r.children.Go(func() { _ = cmd.Wait() }) // ctx kills it
	return nil
}

func (r *overloadRun) brokerSocket() string { return filepath.Join(r.cluster.dir, "broker.sock") }

func (r *overloadRun) hideKey(ctx context.Context) error {
	provisioner, err := r.cluster.dial(ctx, "/hexr/provisioner/busy/ci")
	if err != nil {
		return err
	}
	binding := &hexrv1.Binding{Targets: []*hexrv1.Target{{Host: nearHost, Prefix: "/v1", Place: hexrv1.Place_BEARER}}}
	_, err = provisioner.Put(ctx, hiddenPath, []byte(serviceKey), client.PutOptions{Scope: "spiffe://" + r.cluster.TrustDomain() + "/agent/busy/bot/*", Binding: binding})
	return errors.Join(err, provisioner.Close())
}

// keyUser sends a request with the hidden key through a front of its own, and the tenant's one broker.
func keyUser(ctx context.Context, r *overloadRun, identity client.Config) (caller, error) {
	c, err := dialUntilDone(ctx, identity)
	if err != nil {
		return nil, err
	}
	own := front.New(front.Config{
		Token: c.BrokerToken,
		Dial: func(ctx context.Context) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "unix", r.brokerSocket())
		},
	})
	return func(ctx context.Context) error {
		req, answer := httptest.NewRequestWithContext(ctx, http.MethodGet, "/"+nearHost+"/v1/models", nil), httptest.NewRecorder()
		req.Host = "localhost"
		req.Header.Set("Authorization", "Bearer "+wire.Placeholder(hiddenPath))
		if own.ServeHTTP(answer, req); answer.Body.Len() != len(payload) || answer.Code != http.StatusOK {
			return fmt.Errorf("status %d: %s", answer.Code, answer.Body)
		}
		return nil
	}, nil
}
