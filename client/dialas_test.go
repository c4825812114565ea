package client

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/spiffe/go-spiffe/v2/proto/spiffe/workload"
	"google.golang.org/grpc"
)

// crewAgent is a Workload API that counts its streams. Each new stream has one more role: the first has /a and /b.
type crewAgent struct {
	workload.UnimplementedSpiffeWorkloadAPIServer
	streams atomic.Int32
}

func (a *crewAgent) FetchX509SVID(_ *workload.X509SVIDRequest, out grpc.ServerStreamingServer[workload.X509SVIDResponse]) error {
	resp := &workload.X509SVIDResponse{}
	for _, role := range "abcd"[:a.streams.Add(1)+1] {
		id := &url.URL{Scheme: "spiffe", Host: "test.example", Path: "/" + string(role)}
		key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		template := &x509.Certificate{URIs: []*url.URL{id}, KeyUsage: x509.KeyUsageDigitalSignature}
		cert, _ := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
		der, _ := x509.MarshalPKCS8PrivateKey(key)
		resp.Svids = append(resp.Svids, &workload.X509SVID{SpiffeId: id.String(), X509Svid: cert, X509SvidKey: der, Bundle: cert})
	}
	err := out.Send(resp)
	<-out.Context().Done()
	return err
}

func TestRolesShareOneStreamOfSVIDs(t *testing.T) {
	t.Parallel()
	dir, err := os.MkdirTemp("", "api") //nolint:usetesting // a socket's name must be short
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	l, err := (&net.ListenConfig{}).Listen(t.Context(), "unix", filepath.Join(dir, "s"))
	if err != nil {
		t.Fatal(err)
	}
	agent, server := &crewAgent{}, grpc.NewServer()
	workload.RegisterSpiffeWorkloadAPIServer(server, agent)
	go func() { _ = server.Serve(l) }()
	defer server.Stop()

	first, err := Dial(t.Context(), Config{Addrs: []string{"127.0.0.1:1"}, OnlyAddrs: true, Socket: "unix://" + l.Addr().String()})
	if err != nil {
		t.Fatal(err)
	}
	check := func(c *Client, path string, streams int32) {
		t.Helper()
		if svid, _, err := c.SVID(); err != nil || svid.ID.Path() != path || agent.streams.Load() != streams {
			t.Fatalf("want %s after %d streams, but there were %d, and the error %v", path, streams, agent.streams.Load(), err)
		}
	}
	dialAs := func(path string, streams int32) *Client {
		t.Helper()
		c, err := first.DialAs(t.Context(), path)
		if err != nil {
			t.Fatal(err)
		}
		check(c, path, streams)
		return c
	}
	second := dialAs("/b", 1)
	_ = dialAs("/c", 2).Close() // the first stream lacks that role
	check(first, "/a", 2)
	_, _ = first.Close(), first.Close()
	check(second, "/b", 2)
	_ = second.Close()
	_ = dialAs("/b", 3).Close() // the first stream is closed
}
