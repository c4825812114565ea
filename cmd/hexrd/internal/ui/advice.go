package ui

import (
	"regexp"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
)

// advice is a sentence about hiding a secret, which may end in a command.
type advice struct{ Text, Command string }

var (
	variableName = regexp.MustCompile(`^[A-Za-z_]\w*$`)
	databaseName = regexp.MustCompile(`(?i)(DATABASE|POSTGRES\w*|(^|_)(DB|PG))_(UR[LI]|DSN)`)
	addressName  = regexp.MustCompile(`(?i)(UR[LI]|DSN)$`)
	webhookName  = regexp.MustCompile(`(?i)HOOK(_URL)?$`)
)

// adviceOn says how to hide a readable secret, or why not to. It judges by the name, since the console has no values.
func adviceOn(s *hexrv1.SecretInfo, dev bool) *advice {
	name, id := s.GetPath(), hexrv1.SplitID(s.GetScope())
	watchable := dev && id.Agent != "" && variableName.MatchString(name)
	switch {
	case visibility.Of(s) != visibility.Readable:
		return nil
	case watchable && databaseName.MatchString(name):
		return &advice{"For PostgreSQL:", "hexrd run --as " + readers(s.GetScope()) + " --import .env --allow-host HOST -- true"}
	case webhookName.MatchString(name):
	case addressName.MatchString(name), name == "AWS_ACCESS_KEY_ID", visibility.MayBeUsedLocally(name):
		return &advice{Text: "The program may need the value to sign, encrypt, compare or log in."}
	}
	if watchable {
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
