package main

import (
	"testing"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

func TestOverdueListSaysWhereItLooked(t *testing.T) {
	testcluster.Long(t)
	o := startOnCall(t, "node1")
	agent, provisioner, operator := o.holder("acme/crew/writer", "writer"), o.holderOf("oncall"), o.holderOf("admin")
	agent.want("echo v | hexrd put stale --scope writer; hexrd rotate stale --scope writer --every 1s", 0, "")
	operator.until("hexrd list --overdue | grep stale")
	const onlyRow = "^PATH[^\n]*\nstale[^\n]*\n$"
	for _, l := range []laptop{provisioner, operator} {
		for flag, scope := range map[string]string{"--tenant acme": "acme", "--agent acme/crew": "acme/crew"} {
			list := "hexrd list --overdue " + flag
			l.want(list+" 2>&1 >out", 0, `^hexrd: searched only the scope spiffe://prod.example/agent/`+scope+`/\*; add --all-scopes[^\n]*\n$`)
			l.want(list+" -o json 2>err", 0, "^$")
			l.want(list+" --all-scopes", 0, onlyRow)
		}
	}
	provisioner.want(provisioner.want("hexrd list --overdue", exit.Failed, "hexrd list [^`]+"), 0, onlyRow)
	provisioner.want(provisioner.want("hexrd status", 0, "hexrd list --overdue --[^`]+"), 0, onlyRow)
	operator.want("hexrd list --overdue", 0, onlyRow)
	agent.want("hexrd list --overdue", 0, onlyRow)
	agent.want("hexrd list --overdue --tenant acme 2>&1 >out", 0, "^$")
	o.want("hexrd list --overdue", 0, "as operator.*stale")
}
