package system

import (
	"io"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestAuditProgress: on a terminal, queries and summaries show their progress, and erase it before they print. Pipes get none.
func TestAuditProgress(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	if _, err := c.Client("/agent/acme/bot/main").BatchGet(t.Context(), slices.Repeat([]string{"key"}, 1100), ""); err != nil {
		t.Fatal(err)
	}
	connection := []string{"--addr", c.Addr(), "--socket", c.Socket("/hexr/auditor/ben", time.Hour)}
	erased := regexp.MustCompile(`searched page 1: 1000 rows, up to [\d :-]+\r\x1b\[K`)
	for command, intoPipe := range map[string]bool{"audit query": false, "audit query -o json": false, "audit summary": false, "audit query --output json": true} {
		args := append(strings.Fields(command), connection...)
		master, slave := terminalPair(t)
		cmd := exec.CommandContext(t.Context(), binary(t), args...)
		cmd.Stdout, cmd.Stderr = slave, slave
		if intoPipe { // its reader would print into the progress line
			cmd.Stdout = new(strings.Builder)
		}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		_ = slave.Close()
		screen, _ := io.ReadAll(master) // fails once hexrd has closed the terminal
		if err := cmd.Wait(); err != nil || erased.Match(screen) == intoPipe {
			t.Errorf("hexrd %s on a terminal: %v: %.300q", command, err, screen)
		}
		if piped, err := exec.CommandContext(t.Context(), binary(t), args...).CombinedOutput(); err != nil || strings.Contains(string(piped), "searched") {
			t.Errorf("hexrd %s into a pipe: %v: %.300q", command, err, piped)
		}
	}
}
