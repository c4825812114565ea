package program

import (
	"io"
	"strings"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/hooks"
	"github.com/hexrdev/hexrd/internal/presets"
)

// TestGitFollowsTheStoredBinding: a token stored when the preset covered only GitLab's API keeps its variable. Git keeps the
// user's own credentials, because the cluster would refuse that token.
func TestGitFollowsTheStoredBinding(t *testing.T) {
	gitlab, _ := presets.FindPublic("gitlab")
	for logins, targets := range [][]*hexrv1.Target{0: gitlab.Targets[:1], 1: gitlab.Targets} {
		secrets := agentSecrets{brokered: []*hexrv1.SecretInfo{{Path: "token", Binding: &hexrv1.Binding{Service: "gitlab", Targets: targets}}}}
		a := newTestFront(t, nil, io.Discard)
		a.roles, a.Vars = roles{{secrets: secrets}}, placeholders{a, secrets}.brokerVariables()
		if a.Vars["GITLAB_TOKEN"] != "hexr~token" || len(a.gitLogins()) != logins {
			t.Errorf("with %d targets: variables %v, logins %v", len(targets), a.Vars, a.gitLogins())
		}
	}
}

func TestGitGetsTheCAOnlyIfItMayMeetIt(t *testing.T) {
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	for host, want := range map[string]bool{
		"api.openai.com": false, "acme.openai.azure.com": false,
		"github.com": true, "gitlab.com": true, "huggingface.co": true, "git.acme.test": true,
	} {
		f := newTestFront(t, map[string]string{}, io.Discard)
		t.Cleanup(f.life.close)
		binding := &hexrv1.Binding{Targets: []*hexrv1.Target{{Host: "api.anthropic.com"}, {Host: host}}}
		f.roles = roles{{secrets: agentSecrets{brokered: []*hexrv1.SecretInfo{{Path: "key", Binding: binding}}}}}
		if err := f.becomeProxy(); err != nil {
			t.Fatal(err)
		}
		_, forProgram := f.Vars[gitCAEnv]
		if forChildren := strings.Contains(f.Vars[hooks.GitEnv], host); forProgram != want || forChildren != want {
			t.Errorf("%s: the program gets it: %t, its children: %t", host, forProgram, forChildren)
		}
	}
}
