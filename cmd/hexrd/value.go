package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"
	"golang.org/x/term"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/dotenv"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/importer"
	"github.com/hexrdev/hexrd/internal/bounded"
	"github.com/hexrdev/hexrd/internal/shell"
	"github.com/hexrdev/hexrd/internal/textfile"
)

const maxValue = 1 << 20

// readValue reads a secret's value from the file, from standard input, or from a prompt. fileFlag is the flag that names the file.
func readValue(cmd *cobra.Command, fileFlag, file string) (value []byte, err error) {
	if _, err := clientConfig(cmd); err != nil { // before somebody types a key in vain
		return nil, err
	}
	endBySignal()
	if keyboard := keyboardOf(cmd); keyboard != nil && file == "" {
		value, err = askValue(keyboard, cmd.ErrOrStderr(), fileFlag)
	} else {
		value, err = readValueFile(cmd.InOrStdin(), file)
	}
	if errors.Is(err, errPaste) {
		return nil, exit.Usagef("%w, so nothing was changed: use %s FILE or a pipe", err, fileFlag)
	}
	if err != nil {
		return nil, err
	}
	if value = client.WithoutNewline(withoutMark(value)); len(value) == 0 && file != os.DevNull {
		return nil, exit.Usagef("the value is empty, so nothing was changed: check the command's input, or use %s %s to store an empty value", fileFlag, os.DevNull)
	}
	return value, nil
}

func askValue(keyboard *os.File, screen io.Writer, fileFlag string) ([]byte, error) {
	answers, err := askHidden(keyboard, screen, "Value (hidden; one line, use "+fileFlag+" for more): ")
	if err != nil {
		return nil, err
	}
	if len(answers[0]) == 0 {
		return nil, exit.Usagef("no value was entered, so nothing was changed")
	}
	return answers[0], nil
}

// readValueFile reads a file to its end. The names "" and "-" stand for in.
func readValueFile(in io.Reader, file string) ([]byte, error) {
	if file != "" && file != "-" {
		f, err := os.Open(file)
		if err != nil {
			return nil, fmt.Errorf("read value: %w", err)
		}
		defer func() { _ = f.Close() }()
		in = f
	}
	value, err := bounded.ReadAll(in, maxValue)
	if errors.Is(err, bounded.ErrTooLarge) {
		return nil, exit.Usagef("the value is larger than %d bytes", maxValue)
	}
	if err != nil {
		return nil, fmt.Errorf("read value: %w", err)
	}
	if f, ok := in.(*os.File); !ok || terminal(f) == nil {
		return value, nil
	}
	if slices.ContainsFunc(bytes.Split(value, []byte("\n")), mayBeCut) {
		return nil, errPaste
	}
	return withoutPasteMarks(value), nil
}

var asciiLine = regexp.MustCompile(`^[ -~]*\r?\n?$`)

// withoutMark decodes a key that an editor or PowerShell saved with a byte order mark. Anything but a line of ASCII stays as it
// is: a random key can start with the same bytes, and the reader of a document may need them.
func withoutMark(value []byte) []byte {
	if text, err := textfile.Decode(value); textfile.HasMark(value) && err == nil && asciiLine.Match(text) {
		return text
	}
	return value
}

// fitValue adds a remedy and a warning to importer.FitValue.
func fitValue(cmd *cobra.Command, value []byte, b *hexrv1.Binding) ([]byte, error) {
	value, err := importer.FitValue(value, b)
	if err != nil {
		return nil, exit.Usagef("%w. Nothing was changed. To let agents read it, run `%s %s --broker none%s`",
			err, strings.Replace(cmd.CommandPath(), "rotate", "put", 1), shell.Word(cmd.Flags().Arg(0)), repeatFlags(cmd, "scope", "agent", "tenant", "file")+callerFlags(cmd))
	}
	warnOfDoubt(cmd, value)
	return value, nil
}

func warnOfDoubt(cmd *cobra.Command, value []byte) {
	if doubt := doubtAbout(value); doubt != "" {
		cmd.PrintErrf("hexrd: the value %s. hexrd does not change that; if it is a mistake, store the value again\n", doubt)
	}
}

// doubtAbout names what an editor or a paste may have added to a value, or returns "".
func doubtAbout(value []byte) string {
	switch trimmed := bytes.TrimSpace(value); {
	case textfile.HasMark(value):
		return "starts with a byte order mark (BOM), so if it is text, save it as UTF-8 without one"
	case len(trimmed) < len(value) && asciiLine.Match(trimmed):
		return "has spaces or blank lines around it"
	case dotenv.IsSampleFor(true, string(value)):
		return "looks like a template's sample or a masked key"
	}
	return ""
}

// hasPipedInput consumes a byte of standard input. It waits only a second, because ssh and CI runners leave an unused pipe open.
func hasPipedInput(cmd *cobra.Command) bool {
	if f, ok := cmd.InOrStdin().(*os.File); ok {
		if term.IsTerminal(int(f.Fd())) {
			return false
		}
		if ready, _ := unix.Poll([]unix.PollFd{{Fd: int32(f.Fd()), Events: unix.POLLIN}}, 1000); ready <= 0 {
			return false
		}
	}
	n, _ := cmd.InOrStdin().Read(make([]byte, 1))
	return n > 0
}
