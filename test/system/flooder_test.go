package system

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"

	"github.com/hexrdev/hexrd/internal/dev"
)

// asFlooder is the environment variable that makes the test binary run a flood until its standard input closes. Its
// value is "kind|address|directory".
const (
	asFlooder = "HEXRD_TEST_FLOOD"
	yielding  = "HEXRD_TEST_FLOOD_YIELDS" // "please": call yieldProcessors; "done": it has been called
)

const flooderID = "/agent/acme/flood/main"

// flooder is one caller that does as much as it can of one thing.
type flooder struct {
	addr string
	tls  *tls.Config // with the flooder's certificate

	Sent, Refused, Closed atomic.Int64 // Refused: told 429 or RESOURCE_EXHAUSTED
}

var floods = withCallFloods(floodTable{
	"old watches":    (*flooder).oldWatches,
	"bad tokens":     (*flooder).tokens,
	"bad logins":     (*flooder).logins,
	"handshakes":     (*flooder).handshakes,
	"connections":    (*flooder).connections,
	"slow headers":   (*flooder).slowHeaders,
	"slow bodies":    (*flooder).slowBodies,
	"silent calls":   (*flooder).silentCalls,
	"endless stream": (*flooder).streams,

	"bad logins over gRPC":      (*flooder).grpcLogins,
	"endless stream over HTTP":  overHTTP("GET audit/tail?from=0"),
	"old watches over HTTP":     overHTTP("GET watch?path=nothing&after=1"),
	"bad tokens over Vault":     (*flooder).vaultTokens,
	"bad logins over Vault":     (*flooder).vaultLogins,
	"nested patches over Vault": overVault(`PATCH secret/data/nested {"data":{"b":1}}`),
	"connections over Vault":    heldWithToken(600, "GET /v1/auth/token/lookup-self", "\r\n"),
	"slow bodies over Vault":    heldWithToken(300, "PUT /v1/secret/data/k", "Content-Length: 60000\r\nConnection: close\r\n\r\n{"),
})

func runFlood(spec string) error {
	if os.Getenv(yielding) == "please" {
		return yieldProcessors()
	}
	kind, rest, _ := strings.Cut(spec, "|")
	addr, dir, _ := strings.Cut(rest, "|")
	cfg, err := flooderTLS(dir, flooderID)
	if err != nil {
		return err
	}
	f := &flooder{addr: addr, tls: cfg}
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		cancel()
	}()
	floods[kind](f, ctx)
	return json.NewEncoder(os.Stdout).Encode(map[string]int64{
		"sent": f.Sent.Load(), "refused": f.Refused.Load(), "closed": f.Closed.Load(),
	})
}

// flooderTLS is a client's configuration, with an SVID of the cluster's CA.
func flooderTLS(dir, path string) (*tls.Config, error) {
	td := spiffeid.RequireTrustDomainFromString("hexr.cloud")
	ca, err := dev.OpenCA(filepath.Join(dir, "ca"), td)
	if err != nil {
		return nil, err
	}
	svid, err := ca.Mint(spiffeid.RequireFromPath(td, path), time.Hour, false)
	if err != nil {
		return nil, err
	}
	cert := tls.Certificate{PrivateKey: svid.PrivateKey}
	for _, c := range svid.Certificates {
		cert.Certificate = append(cert.Certificate, c.Raw)
	}
	return &tls.Config{RootCAs: ca.Pool(), MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{cert}}, nil
}

// many runs one thing in n goroutines until the flood ends.
func (f *flooder) many(ctx context.Context, n int, do func(i int)) {
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() {
			for ctx.Err() == nil {
				do(i)
			}
		})
	}
	all.Wait()
}

func (f *flooder) count(err error) {
	f.Sent.Add(1)
	switch status.Code(err) {
	case codes.ResourceExhausted:
		f.Refused.Add(1)
	case codes.Unavailable:
		f.Closed.Add(1)
	}
}

// connect opens connections, and returns what closes them.
func (f *flooder) connect(n int) (conns []*grpc.ClientConn, end func()) {
	for range n {
		c, err := grpc.NewClient("passthrough:///"+f.addr, grpc.WithTransportCredentials(credentials.NewTLS(f.tls.Clone())))
		if err != nil {
			panic(err)
		}
		conns = append(conns, c)
	}
	return conns, func() {
		for _, c := range conns {
			_ = c.Close()
		}
	}
}

// calls runs a gRPC call in 128 goroutines over 8 connections.
func (f *flooder) calls(ctx context.Context, do func(context.Context, *grpc.ClientConn) error) {
	conns, end := f.connect(8)
	defer end()
	f.many(ctx, 128, func(i int) {
		call, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		f.count(do(call, conns[i%len(conns)]))
	})
}
