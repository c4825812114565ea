//go:build compat

package convert_test

import (
	"context"
	"crypto/rand"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// program returns the path in one of the variables that `make test-compat` sets.
func program(t *testing.T, variable string) string {
	t.Helper()
	path := os.Getenv(variable)
	if path == "" {
		t.Fatalf("%s is not set: run make test-compat", variable)
	}
	return path
}

// must fails the test by a panic, so that it can wrap a call with two results.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func execute(t *testing.T, name string, args ...string) (string, error) {
	out, err := exec.CommandContext(t.Context(), name, args...).CombinedOutput()
	return string(out), err
}

func succeed(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := execute(t, name, args...)
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", name, args, err, out)
	}
	return out
}

// node is a hexrd process of any version, with its files.
type node struct {
	ca                *testcluster.Authority
	id, addr          string
	dir, key, logFile string
	socket            string
	process           *dev.Process
}

func newNode(t *testing.T, ca *testcluster.Authority, root, id string) *node {
	base := filepath.Join(root, id)
	return &node{
		ca: ca, id: id, addr: testcluster.FreeAddress(t), dir: base, key: base + ".key", logFile: base + ".log",
		socket: ca.Socket("/hexr/node/"+id, time.Hour),
	}
}

func (n *node) flags() []string {
	return []string{"--data-dir", n.dir, "--bind", n.addr, "--socket", n.socket}
}

func (n *node) newFlags() []string { return append(n.flags(), "--unseal", "file:"+n.key) }

func (n *node) startOld(t *testing.T, args ...string) {
	n.start(t, program(t, "HEXRD_FIRST"), slices.Concat(args, n.flags(), []string{"--wrapper-key", n.key}))
}

func (n *node) startNew(t *testing.T, args ...string) {
	n.start(t, program(t, "HEXRD_BIN"), slices.Concat([]string{"start"}, args, n.newFlags()))
}

func (n *node) start(t *testing.T, program string, args []string) {
	p := must(dev.StartProcess(dev.Command{Program: program, Args: args, LogFile: n.logFile}))
	n.process = p
	t.Cleanup(func() {
		kill(p)
		if t.Failed() {
			log, _ := os.ReadFile(n.logFile)
			t.Logf("%s:\n%s", n.logFile, log[max(0, len(log)-2000):])
		}
	})
}

func kill(p *dev.Process) {
	_ = p.Signal(syscall.SIGKILL) // fails if it has exited
	<-p.Exited()
}

// caller has the API's three services. Old and new nodes understand the same requests.
type caller struct {
	hexrv1.VaultClient
	hexrv1.ClusterClient
	audit hexrv1.AuditClient
}

func (n *node) as(t *testing.T, path string) caller {
	conn := must(grpc.NewClient(n.addr, grpc.WithTransportCredentials(credentials.NewTLS(n.ca.TLS(path))), grpc.WithUnaryInterceptor(retry(t))))
	t.Cleanup(func() { _ = conn.Close() })
	return caller{hexrv1.NewVaultClient(conn), hexrv1.NewClusterClient(conn), hexrv1.NewAuditClient(conn)}
}

// retry repeats a call under one request ID while the cluster is unavailable.
func retry(t *testing.T) grpc.UnaryClientInterceptor {
	return func(ctx context.Context, method string, req, resp any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) (err error) {
		m := req.(proto.Message).ProtoReflect()
		if f := m.Descriptor().Fields().ByName("request_id"); f != nil {
			m.Set(f, protoreflect.ValueOfBytes([]byte(rand.Text()[:16])))
		}
		testcluster.Until(t, method, func() bool {
			conn.ResetConnectBackoff()
			err = invoke(ctx, method, req, resp, conn, opts...)
			return !slices.Contains([]codes.Code{codes.Unavailable, codes.DeadlineExceeded, codes.ResourceExhausted}, status.Code(err))
		})
		return err
	}
}

// invite writes a join token for another node, and returns the file.
func (n *node) invite(t *testing.T, other *node) string {
	token := must(n.as(t, operator).CreateToken(t.Context(), &hexrv1.CreateTokenRequest{NodeId: other.id}))
	file := other.dir + ".token"
	if err := os.WriteFile(file, []byte(token.GetToken()), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func (n *node) awaitVoters(t *testing.T, count uint32) {
	op := n.as(t, operator)
	testcluster.Until(t, "all nodes to vote", func() bool {
		m, err := op.Members(t.Context(), &hexrv1.MembersRequest{})
		return err == nil && m.GetVoters() == count
	})
}

func (n *node) status(t *testing.T) *hexrv1.StatusResponse {
	return must(n.as(t, operator).Status(t.Context(), &hexrv1.StatusRequest{}))
}
