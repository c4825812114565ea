package program

import (
	"io"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker"
)

// TestGitFollowsTheStoredBinding: a token stored when the preset covered only GitLab's API keeps its variable. Git keeps the
// user's own credentials, because the cluster would refuse that token.
func TestGitFollowsTheStoredBinding(t *testing.T) {
	gitlab, _ := broker.FindPreset("gitlab")
	for logins, targets := range [][]*hexrv1.Target{0: gitlab.Targets[:1], 1: gitlab.Targets} {
		secrets := agentSecrets{brokered: []*hexrv1.SecretInfo{{Path: "token", Binding: &hexrv1.Binding{Service: "gitlab", Targets: targets}}}}
		a := newTestFront(t, nil, io.Discard)
		a.roles, a.Vars = roles{{secrets: secrets}}, placeholders{a, secrets}.brokerVariables()
		if a.Vars["GITLAB_TOKEN"] != "hexr~token" || len(a.gitLogins()) != logins {
			t.Errorf("with %d targets: variables %v, logins %v", len(targets), a.Vars, a.gitLogins())
		}
	}
}
