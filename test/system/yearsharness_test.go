package system

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

// site is an operator's shell in the CA's directory, with a clock that the test moves. Its machines are loopback ports, and its
// services are background commands, so that it needs neither root, SSH nor systemd. make test-machines covers those.
type site struct {
	t *testing.T
	movedClock
	dir string
	env []string
}

// newSite gives the shell a free address for each node, as $node1 and so on.
func newSite(t *testing.T, nodes ...string) *site {
	t.Helper()
	s := &site{t: t, movedClock: newMovedClock(t), dir: t.TempDir()}
	s.env = append(homeEnvironment(s.dir), "HOME="+s.dir, "PATH="+filepath.Dir(s.program)+":"+os.Getenv("PATH"))
	for _, node := range nodes {
		s.env = append(s.env, node+"="+testcluster.FreeAddress(t))
	}
	return s
}

func (s *site) command(script string) *exec.Cmd {
	cmd := exec.CommandContext(s.t.Context(), "sh", "-ec", script)
	cmd.Dir, cmd.Env = s.dir, s.env
	return cmd
}

// run returns all that a script prints, and fails the test if the script fails.
func (s *site) run(script string) string {
	s.t.Helper()
	out, err := s.command(script).CombinedOutput()
	if err != nil {
		s.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

// await repeats a script until it succeeds and prints a match of want.
func (s *site) await(script, want string) string {
	s.t.Helper()
	var out []byte
	var err error
	defer func() {
		if s.t.Failed() {
			s.t.Logf("%s: %v\n%s", script, err, out)
		}
	}()
	testcluster.Until(s.t, script+" to print "+want, func() bool {
		out, err = s.command(script).CombinedOutput()
		return err == nil && regexp.MustCompile("(?s)"+want).Match(out)
	})
	return string(out)
}

// start runs a command until the test ends, and writes its output to NAME.log.
func (s *site) start(name, command string) {
	s.t.Helper()
	cmd := s.command("exec " + command + " >" + name + ".log 2>&1")
	if err := cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() {
		if _ = cmd.Wait(); s.t.Failed() {
			log, _ := os.ReadFile(filepath.Join(s.dir, name+".log"))
			s.t.Logf("%s:\n%s", name, log[max(0, len(log)-3000):])
		}
	})
}

func (s *site) startNode(id string) { s.start(id, "hexrd start --config "+id+"/hexrd.yaml") }

// hexrdAs returns the start of a command that calls node1 with the certificate in a directory.
func hexrdAs(dir string) string {
	return "hexrd --addr $node1 --bundle ca.pem --cert " + dir + "/cert.pem --key " + dir + "/key.pem "
}

// fromManual returns the command of a page that contains a text, without the flag for the offline key.
func fromManual(t *testing.T, page, text string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join("..", "..", "docs", page))
	if err != nil {
		t.Fatal(err)
	}
	found := regexp.MustCompile(`(?m)^(?:    |\$ )(.*` + regexp.QuoteMeta(text) + `.*)$`).FindSubmatch(content)
	if found == nil {
		t.Fatalf("%s has no command with %q", page, text)
	}
	return strings.ReplaceAll(string(found[1]), " --ca-key /media/offline/ca.key", "")
}
