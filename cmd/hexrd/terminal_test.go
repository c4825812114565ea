package main

import (
	"strings"
	"testing"
)

func TestPastedTokensAndURLs(t *testing.T) {
	const pasted = "\x1b[200~text\x1b[201~\n"
	if token, err := readJoinToken(t.Context(), strings.NewReader(pasted)); token != "text" || err != nil {
		t.Errorf("join token %q: %v", token, err)
	}
	if line := <-linesOf(t.Context(), strings.NewReader(pasted)); line != "text" {
		t.Errorf("line %q", line)
	}
}
