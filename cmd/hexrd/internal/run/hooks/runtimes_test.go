package hooks

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// scenario runs an interpreter with the hooks. The probes in testdata ask the front to answer itself, so it dials no host.
type scenario struct {
	name   string
	args   string // PROBE stands for the probe
	before func(*stage)
	want   string // matches all output, with spaces between the lines
}

const oneWarning = `hexrd: [^:]*(:\d+[^:]*)? `

var inBoth = []scenario{
	{"bound hosts", "PROBE plain asynchronous", nil, "front front"},
	{"other connections", "PROBE other_port other_host certificate", nil, "service service service"},
	{"other protocols", "PROBE only_http2 not_http", nil, "front service"},
	{"all hosts", "PROBE plain other_port", func(s *stage) { s.proxy.Services = []string{"*:" + s.port} }, "front service"},
	{"a placeholder for another host", "PROBE stray stray_asynchronous", nil, "service service; front: A gateway.test; front: keys/b gateway.test:8443"},
	{"a placeholder after the run", "PROBE stray stray_asynchronous", func(s *stage) { s.stopFront() }, "service service"},
	{"turned off", "PROBE plain", func(s *stage) { s.env[Env] = Off }, "service"},
	{"the run has exited", "PROBE plain asynchronous untrusted", func(s *stage) { s.stopFront() }, oneWarning + "service service unverified"},
	{"another run has the port", "PROBE plain", func(s *stage) { s.proxy.Password = "old" }, oneWarning + "service"},
	{"the front has another CA", "PROBE plain asynchronous", func(s *stage) { s.proxy.CA = s.newTunnels().Certificate() }, "unverified unverified"},
}

func TestPython(t *testing.T) {
	testpace.Costly(t)
	const lazy = `import sys; print(sorted({"ssl", "socket", "threading", "typing", "hexrd_hook.patches"} & set(sys.modules)), "hexrd_hook" in sys.modules)`
	script := func(text string) func(*stage) { return func(s *stage) { s.write("main.py", text) } }
	const runProbe = "; import os, runpy; runpy.run_path(os.environ['PROBE'])"
	play(t, cmp.Or(os.Getenv("HEXRD_TEST_PYTHONS"), "python3"), "probe.py", []scenario{
		{"wrapped before it connects", "PROBE wrapped_first", nil, "front"},
		{"imports nothing early", "-S main.py", script("import sys\ntry: import sitecustomize\nexcept ImportError: pass\n" + lazy), `\[\] True`},
		{"the user's sitecustomize", "main.py plain", func(s *stage) {
			s.env[pythonEnv] = filepath.Dir(s.write("sitecustomize.py", "import ssl; mine = 'mine'; print('ran')"))
			s.write("main.py", "import sitecustomize; print(sitecustomize.mine)"+runProbe)
		}, "ran mine front"},
		{"ssl was imported first", "-S main.py plain", script("import ssl, hexrd_hook" + runProbe), "front"},
		{"an unknown ssl", "-S main.py plain", script("import ssl; ssl.SSLSocket, real = int, ssl.SSLSocket; import hexrd_hook; ssl.SSLSocket = real" + runProbe), oneWarning + "service"},
		{"an unknown runtime", "-S main.py plain", script("import sys; sys.implementation.name = 'other'; import hexrd_hook" + runProbe), "service"},
		{"bad settings", "PROBE plain asynchronous", func(s *stage) { s.env[Env] = "what" }, oneWarning + "service service"},
	})
}

func TestNode(t *testing.T) {
	testpace.Costly(t)
	ownCAs := func(s *stage) { s.env["NODE_EXTRA_CA_CERTS"] = s.env["PEM"] }
	preload := func(text string) func(*stage) {
		return func(s *stage) { s.env[nodeEnv] = "--require " + s.write("first.cjs", text) }
	}
	play(t, cmp.Or(os.Getenv("HEXRD_TEST_NODES"), "node"), "probe.mjs", []scenario{
		{"other arguments", "PROBE positional context", nil, "front service"},
		{"the user's --require", "PROBE plain", preload("console.log('ran')"), "ran front"},
		{"a script with --permission", "PROBE permission", nil, "service"},
		{"a script with --permission and --import", "PROBE permission", func(s *stage) { s.env[nodeEnv] = "--require os" }, "service"},
		{"two --require flags were joined", "PROBE joined_first joined_last", func(s *stage) { s.write(".pnp.cjs", "console.log('ran')") }, "front front"},
		{"no extra CAs", "PROBE default_cas", nil, "front"},
		{"a script's extra CAs", "PROBE default_cas", ownCAs, "front"},
		{"a script's extra CAs after the run", "PROBE default_cas", func(s *stage) { ownCAs(s); s.stopFront() }, oneWarning + "service"},
		{"an unknown tls", "PROBE plain", preload("Object.defineProperty(require('tls'), 'connect', {writable: false})"), oneWarning + "service"},
		{"an unknown runtime", "PROBE plain", preload("process.versions.deno = '1'; process.env = {...process.env, get HEXR_HOOKS() { throw 'denied' }}"), "service"},
		{"guards", "PROBE guard_bound guard_other guard_http guard_event guard_allows", func(s *stage) {
			url := "http://hexrd:" + s.proxy.Password + "@" + s.proxy.Address
			maps.Copy(s.env, map[string]string{"NODE_USE_ENV_PROXY": "1", "HTTPS_PROXY": url, "HTTP_PROXY": url, LookupEnv: "1", "NODE_NO_WARNINGS": "1"})
		}, "guarded guarded guarded guarded front"},
	})
}

func play(t *testing.T, interpreters, probe string, scenarios []scenario) {
	for name := range strings.FieldsSeq(interpreters) {
		if _, err := exec.LookPath(name); err != nil && name == "node" {
			t.Skip(err)
		}
		for _, c := range append(scenarios, inBoth...) {
			t.Run(c.name, func(t *testing.T) {
				t.Parallel()
				s := newStage(t, probe)
				if c.before != nil {
					c.before(s)
				}
				if got := s.run(name, c.args); !regexp.MustCompile("^" + c.want + "$").MatchString(got) {
					t.Errorf("%s printed %q, want %q", name, got, c.want)
				}
			})
		}
	}
}

// stage has a real front, and a service on two ports. example.com is bound on the first.
type stage struct {
	t         *testing.T
	dir, port string
	env       map[string]string
	proxy     Proxy
	stopFront func()
	reports   chan string // the front's lines about placeholders
}

func newStage(t *testing.T, probe string) *stage {
	s := &stage{t: t, dir: t.TempDir(), env: map[string]string{"PATH": os.Getenv("PATH"), "HOME": os.Getenv("HOME"), "PYTHONUNBUFFERED": "1"}}
	probe, err := filepath.Abs("testdata/" + probe)
	check(t, err)
	s.port = s.startService()
	s.env["PORTS"], s.env["PROBE"] = s.port+" "+s.startService(), probe

	l, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	check(t, err)
	s.proxy = Proxy{Address: l.Addr().String(), Password: "open", Services: []string{"example.com:" + s.port}}
	noBroker := func(context.Context) (net.Conn, error) { return nil, net.ErrClosed }
	cfg := front.Config{Key: s.proxy.Password, Tunnels: s.newTunnels(), Dial: noBroker}
	s.reports, cfg.URLRules = make(chan string, 100), map[string]front.URLRule{"A": {}, "keys/b": {}, "BODY": {}}
	cfg.Stray = func(path, service string) string { s.reports <- path + " " + service; return "" }
	s.proxy.CA = cfg.Tunnels.Certificate()
	ctx, cancel := context.WithCancel(t.Context())
	var serving sync.WaitGroup
	serving.Go(func() { _ = front.New(cfg).Serve(ctx, l) })
	s.stopFront = func() { cancel(); serving.Wait() }
	t.Cleanup(s.stopFront)
	return s
}

func (s *stage) newTunnels() *front.Tunnels {
	tunnels, err := front.NewTunnels(front.TunnelsConfig{Services: s.proxy.Services})
	check(s.t, err)
	return tunnels
}

// startService returns its port. The variable PEM names its certificate and key.
func (s *stage) startService() string {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	server.TLS, server.Config.ErrorLog = &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: []string{}}, log.New(io.Discard, "", 0)
	server.StartTLS()
	s.t.Cleanup(server.Close)
	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	check(s.t, err)
	encode := func(kind string, der []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	s.env["PEM"] = s.write("service.pem", encode("CERTIFICATE", server.Certificate().Raw)+encode("PRIVATE KEY", key))
	return strings.TrimPrefix(server.URL, "https://127.0.0.1:")
}

func (s *stage) write(name, text string) string {
	path := filepath.Join(s.dir, name)
	check(s.t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func (s *stage) run(interpreter, args string) string {
	parent := filepath.Join(s.dir, "Ann's #1 home")
	check(s.t, os.Mkdir(parent, 0o700))
	dir, err := Install(parent)
	check(s.t, err)
	settings, err := s.proxy.Settings()
	check(s.t, err)
	env := Load(environ.List{}.With(s.env).With(map[string]string{Env: settings, DirEnv: dir}), nil)

	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	defer cancel()
	words := strings.Fields(args)
	words[0] = cmp.Or(s.env[words[0]], words[0])
	cmd := exec.CommandContext(ctx, interpreter, words...)
	cmd.Dir, cmd.Env = s.dir, env.With(map[string]string{Env: cmp.Or(s.env[Env], settings)})
	out, err := cmd.CombinedOutput()
	if err != nil {
		s.t.Error(err)
	}
	var reports []string
	for len(s.reports) > 0 { // the hooks wait for the front's reply
		reports = append(reports, "; front: "+<-s.reports)
	}
	slices.Sort(reports)
	return strings.Join(strings.Fields(string(out)), " ") + strings.Join(reports, "")
}
