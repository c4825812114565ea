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
	"golang.org/x/text/transform"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// passphrase is the first line of an input.
type passphrase struct {
	words     string // as somebody would type them
	undecoded string // what a backup of hexrd 0.3.0 was encrypted with: it cut the line first, and then decoded only ASCII
	unfit     error  // why a new backup must not use the words
}

var errNoPassphrase = errors.New("no passphrase: use a terminal, or pass it as the first line of standard input")

// identities returns the keys that a backup with this passphrase may have. The first is that of the words.
func (p passphrase) identities() (keys []age.Identity) {
	for _, text := range slices.Compact([]string{p.words, p.undecoded}) {
		if key, err := age.NewScryptIdentity(text); err == nil { // it is not empty
			key.SetMaxWorkFactor(20) // 1 GiB of memory; a backup has 18
			keys = append(keys, key)
		}
	}
	return keys
}

// scanPassphrase returns the first line, without waiting for the end of the input.
func scanPassphrase(in io.Reader) (passphrase, error) {
	var saved bytes.Buffer
	decoded := transform.NewReader(io.TeeReader(io.LimitReader(in, textfile.MaxSize), &saved), textfile.Decoder())
	line, err := bufio.NewReader(decoded).ReadBytes('\n')
	checked := line
	if errors.Is(err, io.EOF) {
		checked = saved.Bytes() // only the undecoded input shows whether UTF-16 was truncated
	} else if err != nil {
		return passphrase{}, fmt.Errorf("read the passphrase: %w", err)
	}
	_, first, _ := bufio.ScanLines(saved.Bytes(), true)
	p := passphrase{words: string(first), undecoded: string(withoutMark(first))}
	if textfile.HasMark(saved.Bytes()) {
		p.words, _, _ = strings.Cut(strings.ReplaceAll(string(line), "\r", "\n"), "\n")
	}
	if _, err := textfile.Decode(checked); err != nil {
		p.unfit = exit.Usagef("the passphrase: %w", err)
	} else if p.words == "" {
		p.unfit = exit.WrongUsage(errNoPassphrase)
	}
	if len(p.identities()) == 0 {
		return passphrase{}, exit.WrongUsage(errNoPassphrase)
	}
	return p, nil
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
		return passphrase{}, exit.Usagef("the passphrase: %w, so nothing was written", err)
	case err != nil:
		return passphrase{}, fmt.Errorf("read the passphrase: %w", err)
	}
	for _, typed := range answers {
		switch {
		case len(typed) == 0:
			return passphrase{}, exit.Usagef("no passphrase was entered")
		case !bytes.Equal(typed, answers[0]):
			return passphrase{}, exit.Usagef("the passphrases differ, so nothing was written")
		}
	}
	return scanPassphrase(bytes.NewReader(answers[0]))
}
