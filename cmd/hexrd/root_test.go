package main

import (
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
)

// TestSlipsAreRefused: a shell variable that is not set switches no protection off, and no error prints a pasted share.
func TestSlipsAreRefused(t *testing.T) {
	t.Parallel()
	for want, args := range map[string][]string{
		"--broker is empty":          {"put", "k", "--broker", ""},
		"--methods is empty":         {"put", "k", "--broker", "custom", "--to", "https://api.own.io", "--methods", ""},
		"--verify is empty":          {"rotate", "k", "--verify", ""},
		"--addr contains no address": {"list", "--addr", ","},
		"a recovery share":           {"recovery", "open", "--shares", "hexrd-recovery-share-v1", "sentinel"},
	} {
		var out strings.Builder
		code := execute(t.Context(), args, strings.NewReader(""), &out, &out)
		if code != exit.Usage || !strings.Contains(out.String(), want) || strings.Contains(out.String(), "sentinel") {
			t.Errorf("%q: exit code %d: %s", args, code, out.String())
		}
	}
}
