package scenarios

import (
	"io"
	"strings"

	"github.com/creack/pty"
	"github.com/rogpeppe/go-internal/testscript"
)

// terminal runs a shell script whose standard input and standard error are a terminal, on which a person types one line.
func terminal(ts *testscript.TestScript, negated bool, args []string) {
	checkUsage(ts, len(args) == 2, "[!] terminal ANSWER 'SCRIPT'")
	person, device, err := pty.Open()
	ts.Check(err)
	defer func() { _ = person.Close() }()
	_, err = io.WriteString(person, args[0]+"\n")
	ts.Check(err)
	screen := make(chan string, 1)
	go func() {
		text, _ := io.ReadAll(person) // Linux ends it with an error
		screen <- strings.ReplaceAll(string(text), "\r\n", "\n")
	}()
	s := sessionOf(ts)
	s.run(ts, "sh", "-ec", "exec <"+device.Name()+" 2>"+device.Name()+"; "+args[1])
	ts.Check(device.Close())
	shown := <-screen
	_, _ = io.WriteString(ts.Stdout(), ts.ReadFile("stdout"))
	_, _ = io.WriteString(ts.Stderr(), shown)
	checkOutput(ts, shown)
	s.checkStatus(ts, negated)
}
