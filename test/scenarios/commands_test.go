package scenarios

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
)

// commands are what stories can use besides testscript's own. README.md describes them.
var commands = map[string]func(ts *testscript.TestScript, negated bool, args []string){
	"hexrd":      hexrd,
	"sh":         sh,
	"terminal":   terminal,
	"eventually": eventually,
	"says":       says,
	"prints":     prints,
	"status":     status,
	"write":      write,
	"capture":    capture,
}

const (
	patience = 2 * time.Minute // only a story that fails waits this long

	// The pause between two tries doubles, because the log of a failure shows every try.
	firstPause   = 25 * time.Millisecond
	longestPause = 5 * time.Second
)

func hexrd(ts *testscript.TestScript, negated bool, args []string) {
	runProgram(ts, negated, "hexrd", args...)
}

func sh(ts *testscript.TestScript, negated bool, args []string) {
	checkUsage(ts, len(args) == 1, "[!] sh 'SCRIPT'")
	runProgram(ts, negated, "sh", "-ec", args[0])
}

func runProgram(ts *testscript.TestScript, mustFail bool, program string, args ...string) {
	s := sessionOf(ts)
	s.run(ts, program, args...)
	s.checkStatus(ts, mustFail)
}

func eventually(ts *testscript.TestScript, negated bool, args []string) {
	checkUsage(ts, !negated && len(args) == 1, "eventually 'SCRIPT'")
	s, deadline := sessionOf(ts), time.Now().Add(patience)
	for pause := firstPause; time.Now().Before(deadline); pause = min(2*pause, longestPause) {
		if s.run(ts, "sh", "-ec", args[0]); s.status == 0 {
			return
		}
		time.Sleep(pause)
	}
	ts.Fatalf("the script still fails after %v", patience)
}

var (
	whitespace = regexp.MustCompile(`\s+`)
	ellipsis   = regexp.MustCompile(` ?\.\.\. ?`)
)

func says(ts *testscript.TestScript, negated bool, args []string) {
	checkUsage(ts, len(args) == 1 && args[0] != "", "[!] says 'TEXT'")
	rest := whitespace.ReplaceAllString(" "+shortenHome(ts, output(ts))+" ", " ")
	for _, part := range ellipsis.Split(whitespace.ReplaceAllString(args[0], " "), -1) {
		var found bool
		if _, rest, found = strings.Cut(rest, part); !found {
			if !negated {
				ts.Fatalf("the output lacks %q", part)
			}
			return
		}
	}
	if negated {
		ts.Fatalf("the output has %q", args[0])
	}
}

func shortenHome(ts *testscript.TestScript, text string) string {
	return strings.ReplaceAll(text, ts.Getenv("WORK"), "~")
}

func prints(ts *testscript.TestScript, negated bool, lines []string) {
	checkUsage(ts, !negated, "prints [LINE...]")
	got := shortenHome(ts, strings.TrimSuffix(ts.ReadFile("stdout"), "\n"))
	if want := strings.Join(lines, "\n"); got != want {
		ts.Fatalf("stdout is %q, want %q", got, want)
	}
}

func status(ts *testscript.TestScript, negated bool, args []string) {
	checkUsage(ts, !negated && len(args) == 1, "status N")
	if got := strconv.Itoa(sessionOf(ts).status); got != args[0] {
		ts.Fatalf("the exit status is %s, want %s", got, args[0])
	}
}

func write(ts *testscript.TestScript, negated bool, args []string) {
	checkUsage(ts, !negated && len(args) >= 2, "write FILE LINE...")
	file := ts.MkAbs(args[0])
	ts.Check(os.MkdirAll(filepath.Dir(file), 0o700))
	ts.Check(os.WriteFile(file, []byte(strings.Join(args[1:], "\n")+"\n"), 0o600))
}

func capture(ts *testscript.TestScript, negated bool, args []string) {
	checkUsage(ts, !negated && len(args) == 1, "capture VARIABLE")
	value := strings.TrimSpace(ts.ReadFile("stdout"))
	if value == "" {
		ts.Fatalf("stdout is empty")
	}
	ts.Setenv(args[0], value)
}

func checkUsage(ts *testscript.TestScript, correct bool, usage string) {
	if !correct {
		ts.Fatalf("usage: %s", usage)
	}
}
