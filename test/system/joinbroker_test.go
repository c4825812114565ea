package system

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/unixsocket"
)

const brokeredKey = "sk-real-1234567890"

// programWithKeys is a program under `hexrd run`, its broker and its service. Until stop, it gets the plain key api-key and posts with a
// brokered one, in turns. It repeats no call, and each error fails the test.
type programWithKeys struct {
	t    *testing.T
	stop func()

	base, placeholder string
	uses, arrivals    atomic.Int64  // of posts, at the program and at the service
	endStream         chan struct{} // lets the service finish a stream

	broker      *machine
	socket      string
	brokerFlags []string
}

func startProgramWithKeys(t *testing.T, ca *testcluster.Authority, agent []string, nodes ...*machine) *programWithKeys {
	dir := t.TempDir()
	p := &programWithKeys{t: t, socket: filepath.Join(dir, "s"), endStream: make(chan struct{}, 1)}
	service, err := dev.ServeHTTPS(http.HandlerFunc(p.answer), "api.openai.com")
	p.must(err)
	t.Cleanup(func() { _ = service.Close() })
	nodes[0].call(identityFlags(ca, t.TempDir(), "/hexr/provisioner/acme/ann"), brokeredKey, "put", "OPENAI_API_KEY", "--broker", "openai", "--agent", "acme/bot")

	var addrs []string
	for _, n := range nodes {
		addrs = append(addrs, n.addr)
	}
	cluster, serviceCA := []string{"--addr", strings.Join(addrs, ","), "--timeout", "1m"}, filepath.Join(dir, "service.pem")
	p.must(os.WriteFile(serviceCA, service.Certificate, 0o600))
	p.brokerFlags = slices.Concat(identityFlags(ca, dir, "/hexr/broker/acme/b1"), cluster,
		[]string{"--listen", p.socket, "--connect-to", "api.openai.com:443=" + service.Address, "--upstream-ca", serviceCA, "--private", "127.0.0.0/8"})
	p.launchBroker()
	p.awaitBroker()
	p.run(slices.Concat(agent, cluster))
	return p
}

func (p *programWithKeys) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

func (p *programWithKeys) answer(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.Header.Get("Authorization") != "Bearer "+brokeredKey:
		w.WriteHeader(http.StatusUnauthorized)
	case r.URL.Path == "/v1/stream":
		_ = http.NewResponseController(w).Flush()
		select {
		case <-p.endStream:
		case <-r.Context().Done():
		}
	default:
		p.arrivals.Add(1)
	}
	_, _ = io.WriteString(w, "done")
}

func (p *programWithKeys) run(flags []string) {
	const script = `echo "$OPENAI_BASE_URL $OPENAI_API_KEY"; while read _; do echo "$("$0" get api-key --timeout 1m)"; done`
	t := p.t
	program := exec.CommandContext(t.Context(), binary(t), slices.Concat([]string{"run", "--broker", p.socket}, flags, []string{"--", "sh", "-c", script, binary(t)})...)
	program.Stderr = t.Output()
	in, err := program.StdinPipe()
	p.must(err)
	out, err := program.StdoutPipe()
	p.must(err)
	p.must(program.Start())
	t.Cleanup(func() { _ = program.Wait() })
	lines := bufio.NewScanner(out)
	lines.Scan()
	if p.base, p.placeholder, _ = strings.Cut(lines.Text(), " "); !strings.HasPrefix(p.placeholder, "hexr~") {
		t.Fatalf("the program has %q instead of a placeholder", p.placeholder)
	}

	ctx, cancel := context.WithCancel(t.Context())
	var using sync.WaitGroup
	using.Go(func() {
		for ; ctx.Err() == nil; p.uses.Add(1) {
			_, _ = fmt.Fprintln(in)
			if lines.Scan(); lines.Text() != "sk-1234" {
				t.Errorf("the program gets %q for the plain key", lines.Text())
			}
			p.post("/chat")()
		}
		if p.arrivals.Load() != p.uses.Load() {
			t.Errorf("the service got %d of %d posts", p.arrivals.Load(), p.uses.Load())
		}
	})
	p.stop = func() { cancel(); using.Wait() }
	t.Cleanup(p.stop)
}

// post returns once the answer has begun.
func (p *programWithKeys) post(path string) (readAnswer func()) {
	req, _ := http.NewRequestWithContext(p.t.Context(), http.MethodPost, p.base+path, strings.NewReader("{}"))
	req.Header.Set("Authorization", "Bearer "+p.placeholder)
	resp, err := http.DefaultClient.Do(req) //nolint:bodyclose // readAnswer does
	return func() {
		if err != nil {
			p.t.Error(err)
			return
		}
		defer func() { _ = resp.Body.Close() }()
		if body, err := io.ReadAll(resp.Body); err != nil || resp.StatusCode != http.StatusOK || string(body) != "done" {
			p.t.Errorf("POST %s: %s: %s, %v", path, resp.Status, body, err)
		}
	}
}

func (p *programWithKeys) openStream() (finish func()) {
	readAnswer := p.post("/stream")
	return func() {
		p.endStream <- struct{}{}
		readAnswer()
	}
}

// awaitUses waits until the program has used both keys once more.
func (p *programWithKeys) awaitUses() {
	before := p.uses.Load()
	testcluster.Until(p.t, "the program to use its keys", func() bool { return p.uses.Load() > before+1 })
}

func (p *programWithKeys) launchBroker() {
	p.broker = &machine{t: p.t, flags: p.brokerFlags}
	p.broker.launch(nil, "broker")
}

// awaitBroker waits until the socket leads to a broker that does not drain.
func (p *programWithKeys) awaitBroker() {
	testcluster.Until(p.t, "the broker to listen", func() bool {
		hello, err := unixsocket.Get(p.t.Context(), p.socket, "/")
		return err == nil && !strings.Contains(string(hello), "draining")
	})
}

// drainBroker sends SIGTERM during a stream. finish completes the stream, and waits for that broker's exit.
func (p *programWithKeys) drainBroker() (finish func()) {
	old, finishStream := p.broker, p.openStream()
	p.must(old.cmd.Process.Signal(syscall.SIGTERM))
	p.awaitUses()
	return func() {
		finishStream()
		if code := old.exitCode(); code != 0 {
			p.t.Errorf("the broker's exit code is %d", code)
		}
	}
}

// restartBroker starts the next broker after the exit of the last, as systemd and Kubernetes do.
func (p *programWithKeys) restartBroker() {
	p.drainBroker()()
	p.launchBroker()
	p.awaitUses()
}

// replaceBroker starts the next broker beside the last, which gives up its socket only after SIGTERM.
func (p *programWithKeys) replaceBroker() {
	early := &machine{t: p.t, flags: p.brokerFlags}
	early.launch(nil, "broker")
	early.logs("another process listens there")

	finish := p.drainBroker()
	p.launchBroker()
	p.awaitBroker()
	finish()
	p.awaitUses()
}
