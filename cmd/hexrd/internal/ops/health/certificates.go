package health

import (
	"fmt"
	"slices"
	"strings"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/issuetime"
	"github.com/hexrdev/hexrd/internal/shell"
)

// maxAgents keeps the other warnings on the screen when a whole team's certificates expire on one day.
const maxAgents = 20

func certificateProblems(s *hexrv1.StatusResponse, m *hexrv1.MembersResponse) (found []string) {
	if end := s.GetCaExpiresAt(); end != nil && time.Now().After(issuetime.ReplaceCABy(end.AsTime())) {
		found = append(found, "the CA that signed the certificate of "+s.GetNode()+" expires at "+end.AsTime().Local().Format(time.DateTime)+
			", and the cluster then stops. No renewal extends that date, so replace the CA: see `hexrd cert init --help`")
	}
	expiring := slices.DeleteFunc(slices.Clone(m.GetExpiringCertificates()), func(c *hexrv1.ExpiringCertificate) bool {
		return strings.HasSuffix(c.GetSpiffeId(), "/hexr/node/"+s.GetNode()) // the node's own warning covers that one
	})
	agents := 0
	for _, c := range expiring {
		if hexrv1.SplitID(c.GetSpiffeId()).Agent != "" {
			if agents++; agents > maxAgents {
				continue
			}
		}
		found = append(found, expiryProblem(c))
	}
	if agents > maxAgents {
		found = append(found, fmt.Sprintf("%d more certificates of agents are due: run `hexrd cert list` in the CA's directory", agents-maxAgents))
	}
	for _, n := range m.GetMembers() {
		if n.GetCertificateLacksAddress() {
			found = append(found, fmt.Sprintf("the certificate of %s is not for its address, so Vault's clients, Prometheus and curl refuse it there: "+
				"run `hexrd cert renew /hexr/node/%[1]s --advertise %s` in the CA's directory, and install the result", n.GetId(), shell.Word(n.GetAddress())))
		}
	}
	return found
}

func expiryProblem(c *hexrv1.ExpiringCertificate) string {
	verb := " expires at "
	if time.Now().After(c.GetExpiresAt().AsTime()) {
		verb = " expired at "
	}
	return "the certificate of " + c.GetSpiffeId() + verb + c.GetExpiresAt().AsTime().Local().Format(time.DateTime) + ": see `hexrd cert renew --help`"
}
