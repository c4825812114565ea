package ui

import (
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
	"github.com/hexrdev/hexrd/internal/shell"
)

// advice is a sentence about hiding a secret, which may end in a command.
type advice struct{ Text, Command string }

// adviceOn says how to hide a readable secret, or why not to. It judges by name and size, since the console has no values.
func adviceOn(s *hexrv1.SecretInfo, dev bool) *advice {
	name, id := s.GetPath(), hexrv1.SplitID(s.GetScope())
	switch verdict := visibility.Judge(visibility.Variable{Name: name, Value: visibility.Unread, Size: s.GetSize()}); {
	case visibility.Of(s) != visibility.Readable:
		return nil
	case verdict.Kind == visibility.Key && verdict.Reason != "": // `hexrd hide` can't find it in requests, and it may have come from no file
		return &advice{"To hide it:", "hexrd put " + name + " --broker custom --to https://HOST " + ownerFlags(id)}
	case dev && id.Agent != "" && environ.IsName(name):
		return adviceOnVariable(verdict, readers(s.GetScope()), ".env")
	case verdict.Kind != visibility.Key:
		return whyNot(verdict)
	}
	return &advice{"To hide it:", "hexrd put " + name + " --broker SERVICE " + ownerFlags(id)}
}

// adviceOnVariable is for a variable that an agent of the dev cluster gets from a file, or got from it.
func adviceOnVariable(verdict visibility.Verdict, agent, file string) *advice {
	switch {
	case verdict.Kind == visibility.Database:
		return &advice{"For PostgreSQL:", "hexrd run --as " + agent + " --import " + shell.Word(file) + " --allow-host HOST -- true"}
	case verdict.Reason != "":
		return whyNot(verdict)
	}
	return &advice{"To hide it:", "hexrd hide --as " + agent + " -- COMMAND"}
}

func whyNot(verdict visibility.Verdict) *advice {
	return &advice{Text: strings.ToUpper(verdict.Reason[:1]) + verdict.Reason[1:] + "."}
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
