package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"regexp"
	"syscall"

	"golang.org/x/sys/unix"
	"golang.org/x/term"
)

var errPaste = errors.New("the input has several lines or is too long for a terminal")

// endBySignal makes SIGINT and SIGTERM end the process again, even after untilSignal. A read from standard input needs
// that, because a context can't interrupt it.
func endBySignal() { signal.Reset(syscall.SIGINT, syscall.SIGTERM) }

// askHidden reads a line for each prompt without echo, and stops after an empty one. It returns errPaste if the user entered more
// than that.
func askHidden(keyboard *os.File, screen io.Writer, prompts ...string) (answers [][]byte, _ error) {
	fd := int(keyboard.Fd())
	before, err := unix.IoctlGetTermios(fd, getTermios)
	if err != nil {
		return nil, err
	}
	restore := func() { _ = unix.IoctlSetTermios(fd, setTermios, before) }
	defer beforeSignalExit(restore)()
	defer restore()
	hidden := *before
	hidden.Lflag &^= unix.ECHO // ReadPassword would show what arrives after its line
	if err := unix.IoctlSetTermios(fd, setTermios, &hidden); err != nil {
		return nil, err
	}
	cut := false
	for _, prompt := range prompts {
		_, _ = fmt.Fprint(screen, prompt)
		line, err := term.ReadPassword(fd)
		_, _ = fmt.Fprintln(screen)
		if err != nil {
			return nil, err
		}
		cut = cut || mayBeCut(line)
		line = withoutPasteMarks(line)
		if answers = append(answers, line); len(line) == 0 {
			break
		}
	}
	if more, err := discardPaste(keyboard, hidden); err != nil || more || cut {
		return nil, cmp.Or(err, errPaste)
	}
	return answers, nil
}

var pasteMark = regexp.MustCompile(`\x1b\[20[01]~`)

// withoutPasteMarks removes the codes that a terminal puts around pasted text, if an earlier program left bracketed paste on.
func withoutPasteMarks(typed []byte) []byte { return pasteMark.ReplaceAll(typed, nil) }

// mayBeCut reports whether a line fills the terminal's buffer, which drops the rest.
func mayBeCut(line []byte) bool { return len(line) >= maxTerminalLine }

// discardPaste consumes input until it pauses, because the shell would run it and keep it in its history. It reports whether
// there was any text. The caller restores the terminal's mode.
func discardPaste(keyboard *os.File, mode unix.Termios) (found bool, _ error) {
	const (
		pause = 3                 // tenths of a second
		blank = " \t\r\n\x04\x00" // a pending Ctrl-D is read as one of the last two
	)
	mode.Lflag &^= unix.ICANON // the last line may have no end
	mode.Cc[unix.VMIN], mode.Cc[unix.VTIME] = 0, pause
	if err := unix.IoctlSetTermios(int(keyboard.Fd()), setTermios, &mode); err != nil {
		return false, err
	}
	for rest := make([]byte, maxTerminalLine); ; {
		n, _ := keyboard.Read(rest)
		if n == 0 {
			return found, nil
		}
		found = found || len(bytes.Trim(withoutPasteMarks(rest[:n]), blank)) > 0
	}
}

// beforeSignalExit lets SIGINT and SIGTERM call cleanUp and then end the process, until stop is called.
func beforeSignalExit(cleanUp func()) (stop func()) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM)
	go func() {
		sig, ok := <-signals
		if !ok {
			return
		}
		cleanUp()
		endBySignal()
		if self, err := os.FindProcess(os.Getpid()); err == nil {
			_ = self.Signal(sig)
		}
	}()
	return func() {
		signal.Stop(signals)
		close(signals)
	}
}
