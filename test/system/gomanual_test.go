package system

import (
	"errors"
	"go/doc/comment"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/client"
)

var (
	goFileBlock  = regexp.MustCompile("(?ms)^```go\n(// (\\S+)\n.*?)^```$")
	consoleBlock = regexp.MustCompile("(?ms)^```console\n(.*?)^```$")
)

// TestGoManual follows docs/go.md in a module of its own, and runs the program in package client's overview.
func TestGoManual(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/go.md")
	if err != nil {
		t.Fatal(err)
	}
	m := newGoModule(t)
	for _, file := range goFileBlock.FindAllStringSubmatch(string(page), -1) {
		m.write(file[2], []byte(file[1]))
	}
	replaceTest, err := os.ReadFile("testdata/replace_test.go")
	if err != nil {
		t.Fatal(err)
	}
	m.write("replace_test.go", replaceTest)
	production := m.joinCluster()

	// Tidying also looks for the modules that the dependencies' own tests import. A build of hexrd has not downloaded those.
	adapt := strings.NewReplacer("go mod tidy", "go mod tidy -e", "node1:7443,node2:7443,node3:7443", production)
	sessions := consoleBlock.FindAllStringSubmatch(adapt.Replace(string(page)), -1)
	if len(sessions) == 0 {
		t.Fatal("docs/go.md has no commands")
	}
	for _, session := range sessions {
		m.follow(session[1])
	}

	m.write("overview/main.go", []byte(overviewProgram(t)))
	m.follow("$ cd overview\n$ hexrd run -- go run .\n[redacted] 7\n")
}

// overviewProgram returns the first code block of package client's doc comment.
func overviewProgram(t *testing.T) string {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), "../../client/doc.go", nil, parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	for _, block := range new(comment.Parser).Parse(file.Doc.Text()).Content {
		if code, ok := block.(*comment.Code); ok {
			return code.Text
		}
	}
	t.Fatal("client/doc.go has no program")
	return ""
}

// goModule is a user's directory beside a clone of hexrd. Go uses this machine's caches there, and downloads nothing.
type goModule struct {
	t   *testing.T
	dir string
	env []string
}

func newGoModule(t *testing.T) goModule {
	t.Helper()
	home := newLaptop(t)
	clone, cloneErr := filepath.Abs("../..")
	sums, sumsErr := os.ReadFile("../../go.sum")
	settings, goErr := exec.CommandContext(t.Context(), "go", "env", "GOROOT", "GOCACHE", "GOMODCACHE", "GOFLAGS", "CGO_ENABLED").Output()
	bin := filepath.Join(home, "bin")
	err := errors.Join(cloneErr, sumsErr, goErr,
		os.Symlink(clone, filepath.Join(home, "hexrd")), os.Mkdir(bin, 0o700), os.Symlink(binary(t), filepath.Join(bin, "hexrd")))
	if err != nil {
		t.Fatal(err)
	}
	values := strings.Split(string(settings), "\n")
	m := goModule{t: t, dir: filepath.Join(home, "search"), env: append(homeEnvironment(home),
		"HOME="+home, "XDG_CONFIG_HOME="+home, "PATH="+bin+":"+values[0]+"/bin:"+os.Getenv("PATH"),
		"GOCACHE="+values[1], "GOMODCACHE="+values[2], "GOFLAGS="+values[3], "CGO_ENABLED="+values[4], "GOPROXY=off")}
	m.write("go.sum", sums)          // so that Go needs no checksum database
	m.follow("$ go telemetry off\n") // or a child of go could still write to the home directory while the test removes it
	return m
}

func (m goModule) write(name string, content []byte) {
	m.t.Helper()
	file := filepath.Join(m.dir, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, content, 0o600)); err != nil {
		m.t.Fatal(err)
	}
}

// joinCluster gives the module certificate files and a secret for a cluster other than its dev cluster, and returns that cluster's
// addresses.
func (m goModule) joinCluster() string {
	m.t.Helper()
	cluster, tenant := newTenant(m.t)
	agent := cluster.Client(tenant + "/search")
	if _, err := agent.Put(m.t.Context(), "SEARCH_KEY", []byte("sk-5678"), client.PutOptions{}); err != nil {
		m.t.Fatal(err)
	}
	svid, bundle, err := agent.SVID()
	if err != nil {
		m.t.Fatal(err)
	}
	cert, key, svidErr := svid.Marshal()
	ca, bundleErr := bundle.Marshal()
	who, whoErr := agent.WhoAmI(m.t.Context())
	if err := errors.Join(svidErr, bundleErr, whoErr); err != nil {
		m.t.Fatal(err)
	}
	m.write("acme-search/cert.pem", cert)
	m.write("acme-search/key.pem", key)
	m.write("acme-search/ca.pem", ca)
	return strings.Join(who.GetNodes(), ",")
}

// follow runs the commands of a console session in one shell. Their output must contain the session's other lines, up to any "...".
func (m goModule) follow(session string) {
	m.t.Helper()
	var script string
	var shown []string
	for line := range strings.Lines(session) {
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			script += command
		} else {
			shown = append(shown, strings.TrimSuffix(line, " ...\n"))
		}
	}
	shell := exec.CommandContext(m.t.Context(), "sh", "-ec", script)
	shell.Dir, shell.Env = m.dir, m.env
	out, err := shell.CombinedOutput()
	if err != nil {
		m.t.Fatalf("%s%v:\n%s", script, err, out)
	}
	for _, line := range shown {
		if !strings.Contains(string(out), line) {
			m.t.Errorf("%sdoes not print %q:\n%s", script, line, out)
		}
	}
}
