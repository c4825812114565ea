package system

import (
	"bufio"
	"crypto/tls"
	"errors"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/internal/unixsocket"
)

// getAndHalfClose asks for the secret k as `nc -N` would. It returns the HTTP status, or 0 if there is none.
func getAndHalfClose(addr string, cfg *tls.Config) int {
	conn, err := tls.Dial("tcp", addr, cfg)
	if err != nil {
		return 0
	}
	defer conn.Close()
	_, err = io.WriteString(conn, "GET /v1/secrets/k HTTP/1.1\r\nHost: node\r\n\r\n")
	if errors.Join(err, conn.CloseWrite()) != nil {
		return 0
	}
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return 0
	}
	defer resp.Body.Close()
	return resp.StatusCode
}

// TestHalfClosingClientIsServed: to Go's HTTP server, such a client has left.
func TestHalfClosingClientIsServed(t *testing.T) {
	t.Parallel()
	const bot = "/agent/acme/bot/main"
	c := testcluster.Start(t, 1)
	if _, err := c.Client(bot).Put(t.Context(), "k", []byte("v"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	cfg := c.TLS(bot, "http/1.1")
	var gets sync.WaitGroup
	for range 16 { // so that some wait in the queue
		gets.Go(func() {
			began := time.Now()
			if status := getAndHalfClose(c.Addr(), cfg); status != http.StatusOK && time.Since(began) < time.Second {
				t.Errorf("status %d", status)
			}
		})
	}
	gets.Wait()
}

// TestBacklogIsReported: a follower's queue stands still while the other nodes are paused.
func TestBacklogIsReported(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := testcluster.StartProcesses(t, dev.Config{Program: binary(t)})
	files, err := c.ServerFiles("acme/bot", t.TempDir())
	cert, certErr := tls.LoadX509KeyPair(files.Cert, files.Key)
	if err := errors.Join(err, certErr); err != nil {
		t.Fatal(err)
	}
	cfg := &tls.Config{Certificates: []tls.Certificate{cert}, InsecureSkipVerify: true}
	var follower dev.NodeInfo
	testcluster.Until(t, "a dropped get", func() bool {
		nodes := c.Nodes(t.Context())
		if nodes[0].Role == "leader" {
			nodes[0], nodes[1] = nodes[1], nodes[0]
		}
		follower = nodes[0]
		signalNodes(t, c, "STOP", nodes[1].ID, nodes[2].ID)
		defer signalNodes(t, c, "CONT", nodes[1].ID, nodes[2].ID)
		var gets sync.WaitGroup
		var dropped atomic.Bool
		for range 8 {
			gets.Go(func() {
				dropped.CompareAndSwap(false, getAndHalfClose(follower.Address, cfg) == http.StatusGatewayTimeout)
			})
		}
		gets.Wait()
		return dropped.Load()
	})
	metrics, err := unixsocket.Get(t.Context(), follower.Admin, "/metrics")
	if !strings.Contains(string(metrics), `hexrd_api_calls_total{answer="DEADLINE",method="/hexr.v1.Vault/Get"}`) {
		t.Errorf("no get was counted as DEADLINE: %v", err)
	}
	cli, warning := newScript(t, c.Dir), regexp.MustCompile(`WARNING +a backlog on .*`+follower.ID)
	for _, caller := range []string{onCall, "acme/bot"} { // only the operator sees the members
		testcluster.Until(t, "the warning for "+caller, func() bool {
			return warning.MatchString(cli.finish(cli.hexrd(caller, "status", "--addr", follower.Address)).stdout)
		})
	}
	if log, err := os.ReadFile(follower.LogFile); !strings.Contains(string(log), "this node has a backlog") {
		t.Errorf("the log does not name the backlog: %v", err)
	}
}
