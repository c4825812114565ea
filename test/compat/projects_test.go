//go:build compat

package compat

import (
	"io"
	"os/exec"
	"regexp"
	"testing"

	"github.com/creack/pty"
)

const (
	shopFile = `printf 'OPENAI_API_KEY=sk-real-1234567890\nSESSION_SECRET=7f3a9c1e5b8d2046\nPORT=80\n' | tee .env >~/original; `

	// showRun prints what leads a program to the broker, and its variables. The random part of a placeholder is left out.
	showRun = ` run sh -c 'echo "${HTTPS_PROXY:+proxy}/${OPENAI_BASE_URL:+base} ${OPENAI_API_KEY##*hexr} [$SESSION_SECRET] [$PORT]"' 2>>~/said`
)

// oldProject makes a project with 0.10.0, and stops that cluster. check runs a script there, whose output must match want.
func oldProject(t *testing.T, setup string) (check func(script, want string)) {
	sh := laptop(t, originalsRelease(t))
	check = func(script, want string) {
		t.Helper()
		if out := sh("unset HTTPS_PROXY https_proxy; " + script); !regexp.MustCompile("(?s)" + want).MatchString(out) {
			t.Errorf("%s does not print %q:\n%s", script, want, out)
		}
	}
	stopWithTest(t, sh)
	check(setup+`; "$old" dev stop`, "")
	return check
}

// stopWithTest stops a laptop's dev cluster when the test ends.
func stopWithTest(t *testing.T, sh func(string) string) {
	stop := exec.Command(current(t), "dev", "stop", "--dir", sh(`printf %s "$HEXR_DEV_DIR"`))
	t.Cleanup(func() { _ = stop.Run() })
}

// sayingYes returns the redirections for a command that a person confirms on a terminal.
func sayingYes(t *testing.T) string {
	person, device, err := pty.Open()
	check(t, err)
	t.Cleanup(func() { _, _ = device.Close(), person.Close() })
	go func() { _, _ = io.Copy(io.Discard, person) }()
	_, err = io.WriteString(person, "yes\n")
	check(t, err)
	return " <" + device.Name() + " 2>" + device.Name()
}

// TestOldProjects checks that a project of 0.10.0 keeps its modes and its data, until an import with --rewrite converts it.
func TestOldProjects(t *testing.T) {
	t.Parallel()
	const all = ` ~OPENAI_API_KEY \[7f3a9c1e5b8d2046\] \[80\]\n$`
	for name, c := range map[string]struct {
		flags, before, after string // the last two are what showRun prints
		deleted              string
		savesOriginal        bool
	}{
		"plain":      {"", "^/base" + all, "^/base" + all, "PORT, SESSION_SECRET", false},
		"rewritten":  {"--rewrite", `^/base ~OPENAI_API_KEY \[7f3a9c1e5b8d2046\] \[\]\n$`, "^/base" + all, "SESSION_SECRET", true},
		"proxy only": {"--proxy=only --rewrite", `^proxy/ ~OPENAI_API_KEY \[\] \[\]\n$`, "^proxy/" + all, "SESSION_SECRET", true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			check := oldProject(t, shopFile+`"$old" run --import .env `+c.flags+` true; cp .env ~/left; "$old"`+showRun+` >~/shown`)
			check("cat ~/shown", c.before)
			const unchanged = `"$new"` + showRun + `; cmp .env ~/left; "$new" get SESSION_SECRET 2>>~/said | grep -q 7f3a9c1e5b8d2046`
			check(unchanged, c.before)
			check(`"$new" run --import .env true`, "0 added, 0 replaced")
			check(unchanged, c.before)

			check(`"$new" run --import .env --rewrite true >~/report 2>&1; cat ~/report`, "deleted the stored "+c.deleted+", [^\n]*`vault.get`")
			check(`"$new"`+showRun, c.after)
			check(`if grep -e -real- .env || "$new" get SESSION_SECRET; then exit 1; fi`, "NOT_FOUND")
			if c.savesOriginal {
				check(`cmp ~/original "$(sed -n 's/.*0.10.0 saved.* in \(.*\)\. hexrd no longer.*/\1/p' ~/report)/1.env"`, "^$")
			} else {
				check("test ! -e ~/state/hexrd-originals; ! grep 0.10.0 ~/report", "^$")
			}

			check(`"$new" project restore`+sayingYes(t)+"; cmp .env ~/original", "^$")
			if c.savesOriginal {
				check(`"$new" project forget; cmp ~/original ~/state/hexrd-originals/*/1.env`, "kept the copies[^\n]*/hexrd-originals/shop-")
			}
		})
	}
}

// TestOldProjectIsRestored gets the keys back without converting the project, and without the saved original.
func TestOldProjectIsRestored(t *testing.T) {
	t.Parallel()
	check := oldProject(t, shopFile+`echo OPENAI_BASE_URL=https://api.openai.com/v1 | tee -a .env >>~/original
		"$old" run --import .env --rewrite true; grep 'set by hexrd' .env; rm -r ~/state/hexrd-originals`)
	check(`"$new" project restore`+sayingYes(t)+"; cmp .env ~/original", "^$")
}

// TestOldProjectsLostGateway pastes a new key over a file whose gateway 0.10.0 has stored. That key must not go to the gateway.
func TestOldProjectsLostGateway(t *testing.T) {
	t.Parallel()
	check := oldProject(t, `printf 'OPENAI_API_KEY=sk-real-gateway-1234567890\nOPENAI_BASE_URL=https://llm.corp.example/v1\n' >.env
		"$old" run --import .env --rewrite --allow-host llm.corp.example true`)
	const refusal = "would still go to the stored OPENAI_BASE_URL, which the file lacks"
	check(`echo OPENAI_API_KEY=sk-real-openai-1234567890 >.env; ! "$new" run true`, refusal)
	for _, flag := range []string{"", "--rewrite", "--rewrite=false"} {
		check(`! "$new" run --import .env `+flag+" true", refusal+".*Nothing was imported")
	}
	check(`echo OPENAI_BASE_URL=https://api.openai.com/v1 >>.env; "$new" run --import .env --allow-host api.openai.com true`, "OPENAI_API_KEY +https://api.openai.com/v1")
}
