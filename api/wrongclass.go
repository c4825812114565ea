package api

import (
	"fmt"
	"strings"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// wrongClass says who may do what this caller may not, and how to get such an identity.
func wrongClass(caller fsm.Class, may []fsm.Class) error {
	var names []string
	for _, c := range may {
		names = append(names, nameClass(c))
	}
	return refusal.New(codes.PermissionDenied, "WRONG_CLASS",
		fmt.Sprintf("callers of class %s cannot use this method; it requires %s", nameClass(caller), strings.Join(names, " or ")+howToBecome(may)))
}

func nameClass(c fsm.Class) string {
	if c == fsm.ClassTenantAuditor {
		return "tenant auditor"
	}
	return c.String()
}

// howToBecome returns the sentences that follow the list of classes. It never suggests a node or a broker, which can read hidden keys.
func howToBecome(classes []fsm.Class) string {
	var ids []string
	for _, c := range classes {
		switch c {
		case fsm.ClassNode, fsm.ClassBroker:
		case fsm.ClassAgent:
			ids = append(ids, "TENANT/AGENT")
		case fsm.ClassProvisioner, fsm.ClassTenantAuditor:
			ids = append(ids, "/hexr/"+c.String()+"/TENANT/NAME")
		default:
			ids = append(ids, "/hexr/"+c.String()+"/NAME")
		}
	}
	if len(ids) == 0 {
		return ""
	}
	return ". Use an ID of the form " + strings.Join(ids, " or ") + ". With hexrd's CA, run `hexrd cert issue ID --name DIR` beside ca.key, " +
		"and add `--cert DIR/cert.pem --key DIR/key.pem` to your command. In a dev cluster, put `hexrd dev exec ID --` before it"
}
