package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/internal/bench"
	"github.com/hexrdev/hexrd/internal/dev"
)

const (
	nearHost, farHost = "near.example", "far.example"
	http1Host         = "http1.example"
	roundTrip         = 40 * time.Millisecond
	serviceKey        = "sk-bench-0123456789abcdefghijklmnopqrstuvwxyz"
)

var payload = bytes.Repeat([]byte("word, 1 "), valueSize/8)

func newBrokerCommand() *cobra.Command {
	var (
		o     options
		nodes int
	)
	cmd := &cobra.Command{
		Use: "broker", Short: "Measure requests under hexrd run --proxy beside direct ones", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			r := &run{duration: o.duration, rounds: o.rounds, seen: map[string][]float64{}}
			if err := r.measureBrokers(cmd.Context(), o.hexrd, nodes); err != nil {
				return err
			}
			return o.write(report{section: "broker", rows: r.brokerRows(), text: fmt.Sprintf(
				"%s, a %d-node dev cluster. Results are medians of %d rounds of %s.", machineName(), nodes, o.rounds, o.duration)})
		},
	}
	o.add(cmd, 1500*time.Millisecond)
	o.addRounds(cmd)
	cmd.Flags().IntVar(&nodes, "nodes", 1, "of each dev cluster")
	return cmd
}

// route is a way to the service.
type route struct {
	transport *http.Transport
	key       string // or its placeholder
}

// direct is the route of a program that has the key.
func (s site) direct() route {
	via := route{keptConnections(s.ca), serviceKey}
	via.transport.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "tcp", s.address)
	}
	return via
}

// serveSite starts a service that is a round trip away.
func serveSite(ctx context.Context, serve func(http.Handler, ...string) (*dev.Service, error), host string, roundTrip time.Duration) (_ site, end func(), _ error) {
	service, err := serve(http.HandlerFunc(answerKey), host)
	if err != nil {
		return site{}, nil, err
	}
	relay, endRelay, err := bench.ServeDistant(ctx, service.Address, roundTrip)
	if err != nil {
		return site{}, nil, errors.Join(err, service.Close())
	}
	return site{host, relay, service.Certificate}, func() { endRelay(); _ = service.Close() }, nil
}

func (r *run) measureBrokers(ctx context.Context, hexrd string, nodes int) (err error) {
	near, endNear, err := serveSite(ctx, dev.ServeHTTPS, nearHost, 0)
	if err != nil {
		return err
	}
	defer endNear()
	far, endFar, err := serveSite(ctx, dev.ServeHTTPS, farHost, roundTrip)
	if err != nil {
		return err
	}
	defer endFar()
	http1, endHTTP1, err := serveSite(ctx, dev.ServeHTTP1, http1Host, roundTrip)
	if err != nil {
		return err
	}
	defer endHTTP1()
	current := &laptop{hexrd: hexrd}
	tuned := &laptop{hexrd: hexrd, env: []string{"HEXRD_MAX_SPARES=64"}}
	defer func() { err = errors.Join(err, current.close(ctx), tuned.close(ctx)) }()
	if err := errors.Join(current.start(ctx, nodes, near, far, http1), tuned.start(ctx, nodes, http1)); err != nil {
		return err
	}
	steps := []step{
		r.call("http1", current.route, http1Host, 16), r.call("direct http1", http1.direct(), http1Host, 16), r.call("spares", tuned.route, http1Host, 16),
	}
	for _, callers := range []int{1, 16} {
		steps = append(steps,
			r.call("direct", far.direct(), farHost, callers), r.call("far", current.route, farHost, callers),
			r.call("near", current.route, nearHost, callers))
	}
	return r.alternate(ctx, steps...)
}

func (r *run) brokerRows() []row {
	return []row{
		r.micros("p50 at 40 ms, 1 caller", "far 1 p50").against("direct", r.ratios("far 1 p50", "direct 1 p50")...).atMost(1.06),
		r.micros("p50 at 40 ms, 16 callers", "far 16 p50").against("direct", r.ratios("far 16 p50", "direct 16 p50")...).atMost(1.1),
		r.micros("p50 at 40 ms, 16 callers, HTTP/1.1 service", "http1 16 p50").against("direct", r.ratios("http1 16 p50", "direct http1 16 p50")...),
		r.micros("the same with `--max-spares 64`", "spares 16 p50").against("direct", r.ratios("spares 16 p50", "direct http1 16 p50")...).atMost(1.25),
		r.rate("no delay, 1 caller", "near 1"),
		r.rate("no delay, 16 callers", "near 16"),
		row{Name: "client errors", Value: float64(r.errors)}.atMost(0),
	}
}

// call measures requests to a host, and keeps the result as "NAME CALLERS".
func (r *run) call(name string, via route, host string, callers int) step {
	return r.drive(fmt.Sprint(name, " ", callers), callers, func(ctx context.Context, _ int) error { return via.post(ctx, host, payload) })
}

func (via route) post(ctx context.Context, host string, sent []byte) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+host+"/v1/chat", bytes.NewReader(sent))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+via.key)
	resp, err := via.transport.RoundTrip(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(resp.Body)
	if err == nil && !bytes.Equal(body, payload) {
		err = fmt.Errorf("%s: %s", resp.Status, body)
	}
	return err
}

// answerKey sends the payload only to a request with the real key.
func answerKey(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	if r.Header.Get("Authorization") == "Bearer "+serviceKey {
		_, _ = w.Write(payload)
	}
}

// keptConnections is an HTTP/1.1 client that keeps a connection for each caller, as the services' SDKs do.
func keptConnections(caPEM []byte) *http.Transport {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(caPEM)
	return &http.Transport{MaxIdleConnsPerHost: 64, TLSClientConfig: &tls.Config{RootCAs: roots}}
}
