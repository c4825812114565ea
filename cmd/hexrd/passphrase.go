package main

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"filippo.io/age"
	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// passphrase is a line of input, in its file's encoding.
type passphrase []byte

var errNoPassphrase = errors.New("no passphrase: use a terminal, or pass it as the first line of standard input")

// words returns the passphrase as somebody would type it.
func (p passphrase) words() (string, error) {
	text, err := textfile.Decode(p)
	if err != nil {
		return "", exit.Usagef("the passphrase: %w", err)
	}
	if !textfile.HasMark(p) {
		return p.asReleased(), nil
	}
	words, _, _ := strings.Cut(string(text), "\n")
	if words == "" {
		return "", exit.WrongUsage(errNoPassphrase)
	}
	return words, nil
}

// asReleased returns what hexrd 0.3.0 encrypted with. It cut the line before it decoded it, and decoded only ASCII.
func (p passphrase) asReleased() string {
	_, line, _ := bufio.ScanLines(p, true)
	return string(withoutMark(line))
}

// identities returns the keys that a backup with this passphrase may have.
func (p passphrase) identities() (keys []age.Identity) {
	words, _ := p.words()
	for _, text := range slices.Compact([]string{words, p.asReleased()}) {
		if key, err := age.NewScryptIdentity(text); err == nil { // it is not empty
			key.SetMaxWorkFactor(20) // 1 GiB of memory; a backup has 18
			keys = append(keys, key)
		}
	}
	return keys
}

// scanPassphrase returns the first line, without waiting for the end of the input.
func scanPassphrase(in io.Reader) (passphrase, error) {
	lines := bufio.NewScanner(in)
	lines.Split(func(data []byte, atEOF bool) (int, []byte, error) {
		newline := []byte("\n")
		switch string(data[:min(2, len(data))]) { // in UTF-16, that byte may be half of another character
		case "\xff\xfe":
			newline = []byte("\n\x00")
		case "\xfe\xff":
			newline = []byte("\x00\n")
		}
		for end := len(newline); end <= len(data); end += len(newline) {
			if bytes.HasSuffix(data[:end], newline) {
				return end, data[:end], nil
			}
		}
		if atEOF {
			return len(data), data, nil
		}
		return 0, nil, nil
	})
	if !lines.Scan() || len(passphrase(lines.Bytes()).identities()) == 0 {
		return nil, exit.WrongUsage(errNoPassphrase)
	}
	return lines.Bytes(), nil
}

// readPassphrase needs the same answer to each prompt. Without a terminal it reads one line.
func readPassphrase(cmd *cobra.Command, prompts ...string) (passphrase, error) {
	keyboard := keyboardOf(cmd)
	if keyboard == nil {
		return scanPassphrase(cmd.InOrStdin())
	}
	answers, err := askHidden(keyboard, cmd.ErrOrStderr(), prompts...)
	switch {
	case errors.Is(err, errPaste):
		return nil, exit.Usagef("the passphrase: %w, so nothing was written", err)
	case err != nil:
		return nil, fmt.Errorf("read the passphrase: %w", err)
	}
	for _, typed := range answers {
		switch {
		case len(typed) == 0:
			return nil, exit.Usagef("no passphrase was entered")
		case !bytes.Equal(typed, answers[0]):
			return nil, exit.Usagef("the passphrases differ, so nothing was written")
		}
	}
	return answers[0], nil
}
