package bench

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/spiffe/go-spiffe/v2/svid/jwtsvid"
	"github.com/spiffe/go-spiffe/v2/workloadapi"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker"
	"github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/broker/outbound"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/dev"
)

// BrokerResult is the same request, sent to a service directly and through a broker.
type BrokerResult struct {
	Workers int  `json:"workers"`
	Direct  Rate `json:"direct"`
	Broker  Rate `json:"broker"`
}

const (
	brokerHost  = "service.example"
	brokerValue = "sk-bench-1234567890"
	brokerPath  = "bench-broker"
)

// MeasureBroker runs a service, a broker and a front in this process. The nodes are those of a dev cluster.
// roundTrip is the simulated distance to the service.
func MeasureBroker(ctx context.Context, cluster *dev.Control, load Load, roundTrip time.Duration) (r BrokerResult, err error) {
	service, err := dev.ServeHTTPS(http.HandlerFunc(answerKey), brokerHost)
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, service.Close()) }()
	address, endRelay, err := ServeDistant(ctx, service.Address, roundTrip)
	if err != nil {
		return r, err
	}
	defer endRelay()
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(service.Certificate)
	if err := putKey(ctx, cluster); err != nil {
		return r, err
	}
	vault, err := cluster.Client(ctx, "/hexr/broker/"+Tenant+"/b1")
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, vault.Close()) }()
	upstream := outbound.Upstream{
		ConnectTo: map[string]string{brokerHost + ":443": address}, CAs: roots, Private: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")},
	}
	base, end, err := serveBroker(ctx, cluster, vault, upstream)
	if err != nil {
		return r, err
	}
	defer end()

	r.Workers = load.Workers
	direct := &http.Transport{
		MaxIdleConnsPerHost: r.Workers, TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots},
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "tcp", address)
		},
	}
	if r.Direct, err = drive(ctx, load, direct, "https://"+brokerHost, brokerValue); err != nil {
		return r, err
	}
	r.Broker, err = drive(ctx, load, &http.Transport{MaxIdleConnsPerHost: r.Workers}, base+"/"+brokerHost, wire.Placeholder(brokerPath))
	return r, err
}

// answerKey is the test service: it answers 401 unless the request has the real key.
func answerKey(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	if r.Header.Get("Authorization") != "Bearer "+brokerValue {
		w.WriteHeader(http.StatusUnauthorized)
	}
}

func putKey(ctx context.Context, cluster *dev.Control) error {
	provisioner, err := cluster.Client(ctx, "/hexr/provisioner/"+Tenant+"/ci")
	if err != nil {
		return err
	}
	who, err := provisioner.WhoAmI(ctx)
	if err == nil {
		_, err = provisioner.Put(ctx, brokerPath, []byte(brokerValue), client.PutOptions{
			Scope:   hexrv1.SplitID(who.GetSpiffeId()).Scope(),
			Binding: &hexrv1.Binding{Targets: []*hexrv1.Target{{Host: brokerHost, Place: hexrv1.Place_BEARER}}},
		})
	}
	return errors.Join(err, provisioner.Close())
}

// serveBroker starts a broker and a front, and returns the front's base URL. end stops both and waits for them.
func serveBroker(ctx context.Context, cluster *dev.Control, vault *client.Client, u outbound.Upstream) (base string, end func(), err error) {
	who, err := vault.WhoAmI(ctx)
	if err != nil {
		return "", nil, err
	}
	agent, err := cluster.Access(ctx, Tenant+"/agent", 0)
	if err != nil {
		return "", nil, err
	}
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return "", nil, err
	}
	token := func(ctx context.Context, audience string) (string, error) {
		svid, err := workloadapi.FetchJWTSVID(ctx, jwtsvid.Params{Audience: audience}, workloadapi.WithAddr(agent.Socket))
		if err != nil {
			return "", err
		}
		return svid.Marshal(), nil
	}
	ctx, cancel := context.WithCancel(ctx)
	var serving sync.WaitGroup
	serving.Go(func() {
		_ = broker.New(broker.Config{Vault: vault, ID: who.GetSpiffeId(), Upstream: u}).ServeFront(ctx, l, front.Config{Token: token})
	})
	return "http://" + l.Addr().String(), func() { cancel(); serving.Wait() }, nil
}

// drive sends the request over and over.
func drive(ctx context.Context, load Load, t *http.Transport, base, key string) (Rate, error) {
	defer t.CloseIdleConnections()
	return load.Drive(ctx, func(ctx context.Context, _ int) error {
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, base+"/v1/chat/completions", strings.NewReader(`{"model": "none"}`))
		if err != nil {
			return err
		}
		req.Header.Set("Authorization", "Bearer "+key)
		resp, err := t.RoundTrip(req)
		if err != nil {
			return err
		}
		text, err := io.ReadAll(resp.Body)
		_ = resp.Body.Close()
		if err == nil && resp.StatusCode != http.StatusOK {
			err = &client.Error{Reason: resp.Header.Get("Hexr-Broker"), Message: fmt.Sprintf("%s: %s", resp.Status, text)}
		}
		return err
	})
}

// ShowBroker prints a result for people.
func ShowBroker(w io.Writer, r BrokerResult) error {
	for _, row := range []struct {
		name string
		Rate
	}{{"directly", r.Direct}, {"through a broker", r.Broker}} {
		l := row.Latency
		if _, err := fmt.Fprintf(w, "%-17s %.0f/s  p50 %s  p99 %s  max %s  errors %v\n", row.name, row.PerSecond, micro(l.P50), micro(l.P99), micro(l.Max), row.Errors); err != nil {
			return err
		}
	}
	_, err := fmt.Fprintf(w, "A broker adds %s at p50, with %d concurrent requests.\n", micro(r.Broker.Latency.P50-r.Direct.Latency.P50), r.Workers)
	return err
}
