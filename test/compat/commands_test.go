//go:build compat

package compat

import (
	"fmt"
	"strings"
)

// finishUpgrade raises the cluster to the highest feature level.
func (c cluster) finishUpgrade() {
	c.t.Helper()
	c.run(current(c.t), operator, "upgrade", "finish")
}

// useCommands does an agent's, an operator's and an auditor's daily work.
func (c cluster) useCommands(program, path string) {
	c.t.Helper()
	bot, archive := agent("commands", "bot/main"), c.t.TempDir()
	c.run(program, bot, "put", path, "--file", writeFile(c.t, "first"), "--label", "a=b")
	c.run(program, bot, "rotate", path, "--file", writeFile(c.t, "second"), "--grace", "1h")
	for version, want := range map[string]string{"1": "first", "0": "second"} {
		if got := c.run(program, bot, "get", path, "--version", version); strings.TrimSpace(got) != want {
			c.t.Errorf("version %s: got %q, want %q", version, got, want)
		}
	}
	c.run(program, bot, "delete", path)
	for _, args := range []string{"status", "members", "settings get", "keys status", "token list"} {
		c.run(program, operator, strings.Fields(args)...)
	}
	if out := c.run(program, auditor, "audit", "verify"); !strings.Contains(out, fmt.Sprint(len(c.addrs), " nodes agree")) {
		c.t.Errorf("audit verify: %s", out)
	}
	c.run(program, auditor, "audit", "query")
	c.run(program, auditor, "audit", "summary")
	c.run(program, auditor, "audit", "archive", "--to", archive)
	c.run(program, auditor, "audit", "verify", "--archive", archive, "--log-key", strings.TrimSpace(c.run(program, auditor, "audit", "key")))
}
