package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/hide"
)

// hideTerminal asks on a terminal that a program has just used.
type hideTerminal struct {
	in     *os.File
	out    io.Writer
	before *term.State // the program may leave it in raw mode
}

// hideTerminalOf returns nil unless the user can see and answer questions.
func hideTerminalOf(cmd *cobra.Command) hide.Terminal {
	in, _ := cmd.InOrStdin().(*os.File)
	out, _ := cmd.ErrOrStderr().(*os.File)
	before, err := term.GetState(int(in.Fd()))
	if err != nil || !term.IsTerminal(int(out.Fd())) {
		return nil
	}
	return hideTerminal{in, out, before}
}

// reset discards pending input: a "y" that was meant for the program must not approve a host.
func (t hideTerminal) reset() {
	fd := int(t.in.Fd())
	_, _ = term.MakeRaw(fd) // which makes an unfinished line readable
	if unix.SetNonblock(fd, true) == nil {
		for n := 1; n > 0; {
			n, _ = unix.Read(fd, make([]byte, 1024))
		}
		_ = unix.SetNonblock(fd, false)
	}
	_ = term.Restore(fd, t.before)
}

func (t hideTerminal) Confirm(question string) bool {
	t.reset()
	_, _ = fmt.Fprint(t.out, question)
	line, err := bufio.NewReader(t.in).ReadString('\n')
	if err != nil {
		_, _ = fmt.Fprintln(t.out)
	}
	answer := strings.ToLower(strings.TrimSpace(line))
	return answer == "y" || answer == "yes"
}

func (t hideTerminal) ReadSecret(prompt string) (string, error) {
	t.reset()
	answers, err := askHidden(t.in, t.out, prompt)
	switch {
	case errors.Is(err, errPaste): // this key stays unchanged, and the session continues with the next
		_, _ = fmt.Fprintln(t.out, "hexrd:", err)
		return "", nil
	case err != nil:
		return "", err
	}
	return string(answers[0]), nil
}
