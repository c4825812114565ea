package ui

import (
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
)

// advice is a sentence about hiding a secret, which may end in a command.
type advice struct{ Text, Command string }

// adviceOn says how to hide a readable secret, or why not to. It judges by name and size, since the console has no values.
func adviceOn(s *hexrv1.SecretInfo, dev bool) *advice {
	name, id := s.GetPath(), hexrv1.SplitID(s.GetScope())
	watchable := dev && id.Agent != "" && environ.IsName(name)
	switch verdict := visibility.Judge(visibility.Variable{Name: name, Value: visibility.Unread, Size: s.GetSize()}); {
	case visibility.Of(s) != visibility.Readable:
		return nil
	case watchable && verdict.Kind == visibility.Database:
		return &advice{"For PostgreSQL:", "hexrd run --as " + readers(s.GetScope()) + " --import .env --allow-host HOST -- true"}
	case verdict.Kind != visibility.Key:
		return &advice{Text: strings.ToUpper(verdict.Reason[:1]) + verdict.Reason[1:] + "."}
	case verdict.Reason != "": // `hexrd hide` can't find it in requests, and it may have come from no file
		return &advice{"To hide it:", "hexrd put " + name + " --broker custom --to https://HOST " + ownerFlags(id)}
	case watchable:
		return &advice{"To hide it:", "hexrd hide --as " + readers(s.GetScope()) + " -- COMMAND"}
	}
	return &advice{"To hide it:", "hexrd put " + name + " --broker SERVICE " + ownerFlags(id)}
}

// ownerFlags select a scope on the command line.
func ownerFlags(scope hexrv1.ID) string {
	if scope.Agent == "" {
		return "--tenant " + scope.Tenant
	}
	if !strings.HasSuffix(scope.Path, "/*") {
		return "--scope spiffe://" + scope.TrustDomain + scope.Path
	}
	return "--agent " + scope.Tenant + "/" + scope.Agent
}
