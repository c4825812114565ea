package system

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// byHand is a cluster whose nodes read their SVIDs from files, so that a test can renew them or let them expire.
type byHand struct {
	t     *testing.T
	dir   string
	cas   []*testcluster.Authority // whom clients trust; the first signs their SVIDs
	nodes []*handNode
}

type handNode struct {
	id, addr, dir string
	flags         []string // further ones
	cmd           *exec.Cmd
	exited        chan struct{}
}

// newByHand starts n1, n2, n3, each with the SVID that svid writes into its
// directory.
func newByHand(t *testing.T, cas []*testcluster.Authority, svid func(n *handNode)) *byHand {
	t.Helper()
	b := &byHand{t: t, dir: t.TempDir(), cas: cas}
	for _, id := range []string{"n1", "n2", "n3"} {
		n := &handNode{id: id, addr: testcluster.FreeAddress(t), dir: filepath.Join(b.dir, id)}
		if err := os.Mkdir(n.dir, 0o700); err != nil {
			t.Fatal(err)
		}
		b.nodes = append(b.nodes, n)
		svid(n)
		op := b.client("/hexr/operator/ann", b.nodes[0].addr)
		if id == "n1" {
			b.launch(n)
			if err := op.Init(t.Context(), &hexrv1.InitRequest{}); err != nil {
				t.Fatal(err)
			}
			continue
		}
		token, err := op.CreateToken(t.Context(), id, time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(n.dir, "token"), []byte(token.GetToken()), 0o600); err != nil {
			t.Fatal(err)
		}
		b.start(n)
	}
	testcluster.Until(t, "three voters", func() bool {
		resp, err := b.client("/hexr/operator/ann", b.nodes[0].addr).Members(t.Context())
		return err == nil && resp.GetVoters() == 3
	})
	return b
}

// newWithOneCA is newByHand for nodes whose SVIDs come from one CA, and last for life.
func newWithOneCA(t *testing.T, life time.Duration) (*byHand, *testcluster.Authority) {
	t.Helper()
	ca := testcluster.NewAuthority(t)
	return newByHand(t, []*testcluster.Authority{ca}, func(n *handNode) {
		ca.WriteSVID(n.dir, "/hexr/node/"+n.id, life)
		testcluster.WriteBundle(t, filepath.Join(n.dir, "bundle.pem"), ca)
	}), ca
}

// start runs the node's program until it is healthy, and ends it with the test.
func (b *byHand) start(n *handNode) {
	b.t.Helper()
	b.launch(n)
	testcluster.Until(b.t, n.id+" to be healthy", func() bool {
		select {
		case <-n.exited:
			b.t.Fatalf("%s ended", n.id)
		default:
		}
		status, _ := b.health(n)
		return status == http.StatusOK
	})
}

// launch begins to run the node's program, with the same flags each time, and ends it
// with the test.
func (b *byHand) launch(n *handNode) {
	b.t.Helper()
	args := append([]string{"start", "--join", b.nodes[0].addr, "--token-file", filepath.Join(n.dir, "token"),
		"--cert", filepath.Join(n.dir, "cert.pem"), "--key", filepath.Join(n.dir, "key.pem"), "--bundle", filepath.Join(n.dir, "bundle.pem"),
		"--data-dir", filepath.Join(n.dir, "data"), "--unseal", "file:" + filepath.Join(n.dir, "wrapper.key"), "--bind", n.addr,
		"--admin-socket", filepath.Join(n.dir, "admin.sock")}, n.flags...)
	n.cmd, n.exited = exec.Command(binary(b.t), args...), make(chan struct{})
	out := &bytes.Buffer{}
	n.cmd.Stdout, n.cmd.Stderr = out, out
	if err := n.cmd.Start(); err != nil {
		b.t.Fatal(err)
	}
	cmd, exited := n.cmd, n.exited
	go func() {
		_ = cmd.Wait()
		close(exited)
	}()
	b.t.Cleanup(func() {
		b.stop(cmd, exited)
		if b.t.Failed() {
			b.t.Logf("%s (%s):\n%s", n.id, cmd.ProcessState, out.Bytes()[max(0, out.Len()-4000):])
		}
	})
}

func (b *byHand) stop(cmd *exec.Cmd, exited chan struct{}) {
	_ = cmd.Process.Signal(syscall.SIGCONT)
	_ = cmd.Process.Signal(syscall.SIGTERM)
	select {
	case <-exited:
	case <-time.After(time.Minute):
		_ = cmd.Process.Kill()
		<-exited
	}
}

// health returns the node's answer to /health/ready. It does not verify the certificate, which may have expired.
func (b *byHand) health(n *handNode) (int, string) {
	web := &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{
		DisableKeepAlives: true, TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS13, InsecureSkipVerify: true},
	}}
	resp, err := web.Get("https://" + n.addr + "/health/ready")
	if err != nil {
		return 0, ""
	}
	defer func() { _ = resp.Body.Close() }()
	var text strings.Builder
	_ = resp.Write(&text)
	return resp.StatusCode, text.String()
}

// client returns a client of these nodes.
func (b *byHand) client(path string, addrs ...string) *client.Client {
	b.t.Helper()
	id := b.cas[0].Files(b.t.TempDir(), path, time.Hour, b.cas[1:]...)
	c, err := client.Dial(b.t.Context(), client.Config{
		Addrs: addrs, Timeout: 40 * time.Second, Retries: 200, CertFile: id.CertFile, KeyFile: id.KeyFile, BundleFile: id.BundleFile,
	})
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(func() { _ = c.Close() })
	return c
}

// conn returns a gRPC connection to one node without retries, and the time at which its SVID expires.
func (b *byHand) conn(path string, ttl time.Duration, addr string) (*grpc.ClientConn, time.Time) {
	b.t.Helper()
	svid := b.cas[0].SVID(path, ttl)
	roots := x509.NewCertPool()
	for _, ca := range b.cas {
		roots.AddCert(ca.X509Bundle().X509Authorities()[0])
	}
	cfg := &tls.Config{MinVersion: tls.VersionTLS13, RootCAs: roots, Certificates: []tls.Certificate{testcluster.Certificate(svid)}}
	c, err := grpc.NewClient(addr, grpc.WithTransportCredentials(credentials.NewTLS(cfg)), grpc.WithDisableRetry())
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(func() { _ = c.Close() })
	return c, svid.Certificates[0].NotAfter
}
