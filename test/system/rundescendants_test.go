//go:build linux

package system

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestRunServesDescendants starts a server in the background, which makes its call only after the program has exited and its
// standard error is closed.
func TestRunServesDescendants(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	home := hideHome(t)
	defer func() { _, _ = inHome(t, home, "dev", "stop") }()
	runSteps(t, home, []projectStep{{".", `. ~/setup; ln -s "$0" hexrd; mkfifo go answer
		import "# hexrd: --to https://a.test --header X-Key:{}\nA_KEY=$key\nPLAIN=1" --proxy
		echo 'read x <go; (~/call a.test >answer 2>&1 &)' >server`, "2 added"}})
	file := "/dev/shm/hexrd-descendants-" + strconv.Itoa(os.Getpid())
	for name, start := range map[string]string{
		"nohup":              `nohup sh server &`,
		"setsid":             `setsid -f sh server`,
		"chain of forks":     `hop() { if [ $1 = 0 ]; then sh server; else hop $(($1-1)) & fi; }; hop 40`,
		"closed descriptors": `python3 -c "import subprocess, sys; subprocess.Popen(sys.argv[1:], close_fds=True, start_new_session=True)" sh server`,
		"no environment":     `export -p >saved; env -i /bin/sh -c ". ./saved; . ./server" &`,
		"nested run":         `./hexrd run sh -c "sh server &" &`,
	} {
		t.Run(name, func(t *testing.T) {
			runSteps(t, home, []projectStep{
				{".", ". ~/setup; hexrd run --file " + file + "=PLAIN sh -c 'cat " + file + "; exec >/dev/null 2>&1; " + start + "'", "1$"},
				{".", "test ! -e " + file + "; echo >go; cat answer", "^accepted by a.test\n$"},
			})
			testcluster.Until(t, "the sidecar exits", func() bool { return !isRunning(file) })
		})
	}
	t.Run("running daemon", func(t *testing.T) { // it starts the server with its client's environment, as pm2 does
		runSteps(t, home, []projectStep{
			{".", `mkfifo order started; (read x <order; . ./saved; sh -c 'echo >started; read x <go; ~/call a.test >answer 2>&1; true' &) >/dev/null 2>&1 &
				. ~/setup; hexrd run sh -c 'export -p >saved; echo >order; read x <started; echo done'`, "done\n$"},
			{".", "echo >go; cat answer", "^accepted by a.test\n$"},
		})
	})
	t.Run("closed terminal", func(t *testing.T) { // the exit of a session's leader hangs it up
		inTerminal(t, append(homeEnvironment(home), "HOME="+home), `cd; . ./setup; exec "$0" run sh -c 'trap "" HUP; sh server >/dev/null 2>&1 &'`)
		runSteps(t, home, []projectStep{{".", "echo >go; cat answer", "^accepted by a.test\n$"}})
	})
	runSteps(t, home, []projectStep{{".", ". ~/setup; hexrd hide sh -c 'cat go >/dev/null 2>&1 &'; echo >go", "left process \\d+ running"}})
}

// isRunning reports whether any process has an argument.
func isRunning(argument string) bool {
	files, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, file := range files {
		if line, _ := os.ReadFile(file); strings.Contains(string(line), argument) {
			return true
		}
	}
	return false
}
