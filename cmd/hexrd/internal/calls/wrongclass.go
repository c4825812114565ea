package calls

import (
	"cmp"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
)

// NotAgent returns the error for a caller of another class that tries to run a program.
func NotAgent(who *hexrv1.WhoAmIResponse) error {
	const refusal = "only an agent can run a program, and this is %s"
	if who.GetSpiffeId() == who.GetTakenFor() {
		return exit.Usagef(refusal, who.GetTakenFor())
	}
	// Only agents' rules have patterns, so this ID is the rule's.
	return exit.Usagef(refusal+". An ID has one class. To make this one an agent instead, an operator runs "+
		"`hexrd identity remove %s && hexrd identity add %[2]s --tenant %s --agent AGENT`", who.GetTakenFor(), who.GetSpiffeId(), tenantOf(who))
}

// NotBroker returns the error for a caller of another class that tries to start a broker. It does not suggest mapping the same ID,
// which would show an agent the keys that are hidden from it.
func NotBroker(who *hexrv1.WhoAmIResponse) error {
	return exit.Usagef("this process has the identity %s, which is not a broker. A broker can read hidden keys, so it needs an identity and a user of its own: "+
		"an operator runs `hexrd cert issue /hexr/broker/%s/NAME --name DIR`, and that user runs `hexrd broker --cert DIR/cert.pem --key DIR/key.pem --listen SOCKET`. "+
		"With SPIRE, register the broker under that path. `hexrd identity add --broker` maps an ID that no agent uses", who.GetSpiffeId(), tenantOf(who))
}

func tenantOf(who *hexrv1.WhoAmIResponse) string {
	return cmp.Or(hexrv1.SplitID(who.GetTakenFor()).Tenant, "TENANT")
}
