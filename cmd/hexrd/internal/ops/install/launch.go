package install

import (
	"context"
	"os/exec"
	"slices"
	"strings"
	"time"
)

const queryTimeout = 30 * time.Second

// launch adds the steps that start or restart a unit.
func (p *plan) launch(verb, unit string) {
	p.steps = append(p.steps, command("systemctl", "daemon-reload"))
	switch {
	case !p.Renewal:
		p.steps = append(p.steps, command("systemctl", "enable", unit))
	case isStopped(unit):
		p.say("note: the unit was not running, and stays stopped. To start it, run `systemctl start " + unit + "` on that machine")
		return
	}
	p.steps = append(p.steps, command("systemctl", verb, unit), staysUp(unit))
}

// isStopped reports whether systemd neither runs a unit nor tries to. One that keeps exiting, as with an expired certificate, is "activating".
func isStopped(unit string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), queryTimeout)
	defer cancel()
	state, _ := exec.CommandContext(ctx, "systemctl", "is-active", unit).Output() // fails for most states
	return slices.Contains([]string{"inactive", "deactivating", "failed"}, strings.TrimSpace(string(state)))
}
