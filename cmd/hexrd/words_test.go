package main

import (
	"regexp"
	"testing"
)

// otherWords finds the words that the manual replaces with hidden, readable, setting and role.
// It lets through the reason codes, which are in capitals, and "plain" in its other senses, as in "plain HTTP".
var otherWords = regexp.MustCompile(`.*([Bb]rokered|\b[Pp]lain\s+(secret|key|value|setting|one)|/PROCESS\b).*`)

func TestHelpAndReasonsUseTheManualsWords(t *testing.T) {
	t.Parallel()
	for _, text := range []string{commandsPage(), environmentHelp, reasonsPage(t), settingsPage(t)} {
		for _, line := range otherWords.FindAllString(text, -1) {
			t.Errorf("say hidden, readable, setting or role in: %s", line)
		}
	}
}
