//go:build clients

package clients

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// testGit clones and pushes with ordinary URLs. The user's credential store keeps its contents, and the clone has no trace of hexrd.
func (p *project) testGit(t *testing.T) {
	const (
		config = "[user]\nname = Ann\nemail = ann@example.com\n[credential]\nhelper = store\n[init]\ndefaultBranch = main"
		stored = "https://ann:her-own-token@github.com"
	)
	write(t, p.home+"/.gitconfig", config+"\n")
	write(t, p.home+"/.git-credentials", stored+"\n")
	for name, c := range map[string]struct{ host, run string }{
		"github": {"github.com", "hexrd run -- "},
		"gitlab": {"gitlab.com", "hexrd run -- "},
		"proxy":  {"github.com", "hexrd run --proxy -- "},
		"only":   {"github.com", "hexrd run --only GITHUB_TOKEN -- "},
		"nested": {"github.com", "hexrd run -- hexrd run -- "},
		"own-ca": {"github.com", "GIT_SSL_CAINFO=$HEXRD_UPSTREAM_CA hexrd run -- "},
	} {
		t.Run(name, func(t *testing.T) {
			url, remote := "https://"+c.host+"/acme/"+name+".git", filepath.Join(p.services.repos, "acme", name+".git")
			p.prints(t, fmt.Sprintf(`git init -q --bare '%[1]s'
				%[2]s git clone -q %[3]s clone-%[4]s
				cd clone-%[4]s
				head -c 3000000 /dev/urandom > large
				git add large
				git commit -qm large
				%[2]s git push -q
				%[2]s git clone -q %[3]s again
				cmp large again/large
				%[2]s git remote get-url origin
				! grep -rE 'hexr~|127\.0\.0\.1|real-key' .git again/.git`, remote, c.run, url, name), url)
		})
	}
	p.prints(t, `hexrd run --proxy -- sh -c 'git ls-remote https://x:$GITHUB_TOKEN@github.com/acme/github.git main' | cut -f2`, "refs/heads/main")
	t.Run("read-only", p.testReadOnlyGit)
	p.shell(t, "echo "+keyOf("GITLAB_TOKEN")+" | hexrd put GITLAB_TOKEN --broker custom --to https://gitlab.com/acme --basic oauth2")
	p.prints(t, "hexrd run -- git ls-remote https://gitlab.com/acme/gitlab.git main | cut -f2", "refs/heads/main")
	p.prints(t, "cat ~/.gitconfig ~/.git-credentials", config+"\n"+stored)
}

// testReadOnlyGit uses the repositories that testGit has filled.
func (p *project) testReadOnlyGit(t *testing.T) {
	for _, name := range []string{"github", "gitlab"} {
		key := keyVariables[name+".com"]
		newest := "git -C " + filepath.Join(p.services.repos, "acme", name+".git") + " log -1 --format=%s"
		_, log := p.shell(t, fmt.Sprintf(`hexrd limit %[1]s --read-only
			echo %[1]s=%[3]s > again.env
			hexrd run --proxy --import again.env -- true
			hexrd run -- git clone -q https://%[2]s.com/acme/%[2]s.git read-%[2]s
			cd read-%[2]s
			hexrd run -- git -c protocol.version=0 fetch -q --refetch
			git commit -qm change --allow-empty
			! hexrd run -- git push -q`, key, name, keyOf(key)))
		if !strings.Contains(log, "(READ_ONLY): this key is read-only") {
			t.Errorf("the push to %s failed without the reason:\n%s", name, log)
		}
		p.prints(t, newest, "large")
		p.shell(t, "hexrd limit "+key+" --read-only=false && hexrd run -- git -C read-"+name+" push -q")
		p.prints(t, newest, "change")
	}
}
