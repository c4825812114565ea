package program

import (
	"io"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/notice"
)

// TestGitFollowsTheStoredBinding: a token stored when the preset covered only GitLab's API keeps its variable. Git keeps the
// user's own credentials, because the cluster would refuse that token.
func TestGitFollowsTheStoredBinding(t *testing.T) {
	gitlab, _ := broker.FindPreset("gitlab")
	for logins, targets := range [][]*hexrv1.Target{0: gitlab.Targets[:1], 1: gitlab.Targets} {
		secrets := agentSecrets{brokered: []*hexrv1.SecretInfo{{Path: "token", Binding: &hexrv1.Binding{Service: "gitlab", Targets: targets}}}}
		p := placeholders{Log: &notice.Log{Writer: io.Discard}, agentSecrets: secrets, bases: baseURLs{}, front: "FRONT"}
		a := &front{Access: &Access{roles: roles{{secrets: secrets}}, vars: p.brokerVariables()}}
		if a.vars["GITLAB_TOKEN"] != "hexr~token" || len(a.gitLogins()) != logins {
			t.Errorf("with %d targets: variables %v, logins %v", len(targets), a.vars, a.gitLogins())
		}
	}
}
