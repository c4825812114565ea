package scenarios

import (
	"errors"
	"os/exec"
	"regexp"
	"strings"

	"github.com/rogpeppe/go-internal/testscript"
)

var (
	// realKey matches the keys of stories, such as sk-real-openai. No command may print one.
	realKey = regexp.MustCompile(`[-_]real`)
	// usedAgent matches an agent that a command names, or that hexrd says it uses. Its group is the name, up to any underscore.
	usedAgent = regexp.MustCompile(`(?:--as|--agent|dev exec|project link|running as agent|remembering) dev/([a-z0-9-]+)`)
)

// session is the state of a running story.
type session struct {
	story
	status int // the exit status of the last program
}

type sessionKey struct{}

func sessionOf(ts *testscript.TestScript) *session { return ts.Value(sessionKey{}).(*session) }

// run runs a program to its end, and checks what must hold after every step of every story.
func (s *session) run(ts *testscript.TestScript, program string, args ...string) {
	s.status = 0
	var exit *exec.ExitError
	if err := ts.Exec(program, args...); errors.As(err, &exit) {
		s.status = exit.ExitCode()
	} else {
		ts.Check(err)
	}
	checkOutput(ts, output(ts))
	ts.Check(checkStateIsKnown(ts.Getenv("WORK")))
	if !s.ownMachine {
		s.checkAgents(ts, strings.Join(args, " ")+"\n"+output(ts))
	}
}

func (s *session) checkStatus(ts *testscript.TestScript, mustFail bool) {
	if failed := s.status != 0; failed != mustFail {
		ts.Fatalf("unexpected exit status %d", s.status)
	}
}

// checkOutput fails for a text that no command may print.
func checkOutput(ts *testscript.TestScript, text string) {
	switch {
	case realKey.MatchString(text):
		ts.Fatalf("the output shows a key")
	case strings.Contains(text, "\x1b"):
		ts.Fatalf("the output has an escape sequence, which a terminal would obey")
	case strings.Contains(text, "project restore"):
		ts.Fatalf("the output names the command that reveals keys, and a coding agent would run it")
	}
}

// checkAgents keeps the stories on the shared cluster apart. It fails even if the story runs alone, so none can fail by chance.
func (s *session) checkAgents(ts *testscript.TestScript, text string) {
	for _, agent := range usedAgent.FindAllStringSubmatch(text, -1) {
		if agent[1] != s.name {
			ts.Fatalf("dev/%s may belong to another story: use dev/%s or dev/%[2]s_SUFFIX, or add the line %q", agent[1], s.name, ownMachineLine)
		}
	}
}

// output returns what the last program printed: its messages, and then its results.
func output(ts *testscript.TestScript) string { return ts.ReadFile("stderr") + ts.ReadFile("stdout") }
