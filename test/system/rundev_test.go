package system

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestRunWithoutConfiguration checks that `hexrd run` alone gives a program a cluster, the identity that it declares,
// and the variables of its imported .env. A service's key becomes a placeholder.
func TestRunWithoutConfiguration(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	hexrd := func(args ...string) string {
		t.Helper()
		out, err := inHome(t, home, args...)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	for name, content := range map[string]string{
		".env":     "OPENAI_API_KEY=sk-real-1234567890\nDATABASE_URL='postgres://db/1'\n",
		"agent.py": "# @hexr_agent(name='old', tenant='acme')\n@hexr.hexr_agent(\n    name='researcher', tenant=\"acme\",\n    # tenant='staging',\n)\n",
	} {
		if err := os.WriteFile(filepath.Join(home, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if out := hexrd("run", "--", "true"); !strings.Contains(out, "contains DATABASE_URL, OPENAI_API_KEY, which the agent") {
		t.Errorf("it does not offer to import .env: %s", out)
	}
	defer hexrd("dev", "stop")
	hexrd("run", "--import", ".env", "--", "true", "agent.py")
	out := hexrd("run", "sh", "-c", "env; cat .env; exec $0 whoami", binary(t), "agent:app") // as uvicorn names a program
	for _, want := range []string{"hexr~OPENAI_API_KEY\n", "\nHTTPS_PROXY=http://hexrd:", "\nDATABASE_URL=postgres://db/1\n", "/agent/acme/researcher/main\n"} {
		if !strings.Contains("\n"+out, want) {
			t.Errorf("the program has no %q", want)
		}
	}
	if strings.Contains(out, "sk-real-") {
		t.Error("the program can read the key")
	}
	const local = "OPENAI_API_KEY=local\nOPENAI_API_BASE=http://127.0.0.1:1\nDATABASE_URL=postgres://db/1\n"
	if err := os.WriteFile(filepath.Join(home, ".env"), []byte(local), 0o600); err != nil {
		t.Fatal(err)
	}
	hexrd("dev", "exec", "/hexr/provisioner/acme/ann", "--", "sh", "-c", "echo x | $0 put OPENAI_API_KEY --agent acme/researcher --broker none", binary(t))
	out = hexrd("run", "--import", ".env", "--rewrite=false", "--replace", "--as", "acme/researcher", "sh", "-c", "rm .env; env")
	if !strings.Contains(out, "\nOPENAI_API_KEY=local\n") || !strings.Contains(out, "\nOPENAI_API_BASE=http://127.0.0.1:1\n") {
		t.Error("the key of a local model does not reach it")
	}
	hexrd("run", "--as", "acme/researcher", "sh", "-c", "head -c 9 /dev/zero | $0 put BYTES", binary(t))
	if out := hexrd("run", "--as", "acme/researcher", "--", "env", "DATABASE_URL=test", "env"); !strings.Contains(out, "does not get BYTES") || !strings.Contains(out, "\nDATABASE_URL=test\n") {
		t.Errorf("with a secret that is no text: %s", out)
	}
	if out := hexrd("run", "--as", "acme/other", "--", "env"); strings.Contains(out, "OPENAI") || strings.Contains(out, "postgres://") {
		t.Error("another agent has the first one's secrets")
	}
	for line := range strings.Lines(hexrd("dev", "env", "acme/researcher")) {
		if name, _, _ := strings.Cut(line, "="); strings.ToUpper(name) != name || strings.Contains(name, " ") {
			t.Errorf("VS Code skips this line of an environment file: %s", line)
		}
	}
	if err := os.WriteFile(filepath.Join(home, ".env"), []byte("DATABASE_URL=postgres://db/2\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if out := hexrd("run", "--as", "acme/researcher", "true"); !strings.Contains(out, "gets hexrd's DATABASE_URL, not the value in .env") {
		t.Errorf("nobody hears that an edited .env has no effect: %s", out)
	}
}

// TestImportsKeepTheRoute: whatever is imported later, requests go where the agent's stored variables say. Neither a gateway's key
// nor prompts for a local model reach OpenAI.
func TestImportsKeepTheRoute(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	home := t.TempDir()
	defer func() { _, _ = inHome(t, home, "dev", "stop") }()
	const key, gateway = "OPENAI_API_KEY=sk-real-1234567890\n", "OPENAI_BASE_URL=https://llm.corp.example/v1\n"
	for _, step := range []struct {
		agent, file, want string
		brokered          bool
	}{
		{"acme/gateway", "OPENAI_API_KEY=sk-old-1234567890\n" + gateway, gateway, false},
		{"acme/gateway", key, gateway, false},
		{"acme/gateway", key + "OPENAI_BASE_URL=\n", "OPENAI_API_KEY=hexr~", true},
		{"acme/gateway", gateway, gateway, false},
		{"acme/gateway", key, "OPENAI_API_KEY=hexr~", false}, // the agent may have put that URL, to get the key
		{"acme/default", key + "OPENAI_BASE_URL=https://api.openai.com/v1\n", "OPENAI_API_KEY=hexr~", true},
		{"acme/proxy", key + "HTTPS_PROXY=http://proxy.corp.example:3128\n", key, false},
		{"acme/direct", key + "NO_PROXY=.corp.example\n", "NO_PROXY=127.0.0.1,localhost,.corp.example\n", true},
	} {
		if err := os.WriteFile(filepath.Join(home, "next.env"), []byte(step.file), 0o600); err != nil {
			t.Fatal(err)
		}
		out, err := inHome(t, home, "run", "--import", "next.env", "--rewrite=false", "--proxy=false", "--as", step.agent,
			"sh", "-c", "env | grep -e ^OPENAI -e ^NO_PROXY")
		if err != nil || !strings.Contains(out, step.want) || strings.Contains(out, "OPENAI_BASE_URL=http://127.0.0.1") != step.brokered {
			t.Errorf("after an import of %q: %v: %s", step.file, err, out)
		}
	}
}

// TestProjectsKeepTheirVariables: a user who has stored all of one project's variables, and deleted its .env, loses nothing by
// importing another one's.
func TestProjectsKeepTheirVariables(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	home := t.TempDir()
	defer func() { _, _ = inHome(t, home, "dev", "stop") }()
	const key = "echo OPENAI_API_KEY=sk-real-1234567890 >.env; "
	const store = "$0 run --rewrite=false --import "
	const list = "$0 run $0 list | awk '{ print $1, $5 }'"
	const provisioner = "$0 dev exec /hexr/provisioner/dev/ann -- $0 "
	const narrow = "--agent dev/own --broker custom --to https://api.openai.com/v1/responses; "
	for _, step := range []struct{ project, script, want string }{
		{"shop", "echo DB=shop >.env; " + store + ".env --proxy=false rm .env", "dev/shop"},
		{"My Bot", "echo DB=bot >.env; " + store + ".env rm .env", "dev/My-Bot-"},
		{"My+Bot", `$0 run sh -c 'echo "DB=$DB."'`, "DB=."},
		{"shop", "$0 run env", "DB=shop\n"},
		{"shop", `echo '@hexr_agent("c", "acme")' >c.py; $0 run true c.py`, "@hexr_agent(name=\"shop\", tenant=\"dev\")\n"},
		{"empty", "$0 run true", "hexrd: this agent has no secrets"},
		{"shop", `$0 run true 2>&1 | grep -c 'no secrets' || true`, "0\n"},
		{"shop", "$0 dev || true", "`hexrd dev stop`"},
		{"new", "$0 get DB || true", "`hexrd dev exec dev/new --` before this command"},
		{"new", "$0 request list || true", "`hexrd dev exec /hexr/provisioner/dev/dev --`"},
		{"shop", "echo HEXR_ADDR=x:1 >.env; " + store + ".env true; $0 run $0 get DB", "skipped HEXR_ADDR"},
		{"shop", "echo DB=next >.env; " + store + ".env true", "replaced DB"},
		{"shop", "echo DB=newest >new.env; " + store + "new.env true; $0 run true", "gets hexrd's DB, not the value in .env"},
		{"shop", "echo MORE=1 >>.env; $0 run true", "contains MORE, which the agent dev/shop doesn't have: import the file with `hexrd run --as dev/shop --import FILE -- true`\nhexrd: the program gets hexrd's DB,"},
		{"shop", key + store + ".env true; echo OPENAI_BASE_URL=http://gateway >>.env; $0 run true", "contains OPENAI_BASE_URL, which"},
		{"shop", key + store + ".env true; $0 run true", "gets hexrd's OPENAI_API_KEY, not the value"},
		{"shop", key + store + ".env true 2>&1 | grep -c 'not the value in .env' || true", "0\n"},
		{"shop", "OPENAI_BASE_URL=http://fake $0 run true", "env OPENAI_BASE_URL=... OPENAI_API_BASE=... COMMAND"},
		{"shop", "OPENAI_API_KEY=sk-other $0 run true", "uses the key stored in hexrd. To change that key, use `hexrd run --import"},
		{"shop", list, "DB setting\nOPENAI_API_KEY hidden\n"},
		{"shop", "printf 'OPENAI_API_KEY=\\nHTTPS_PROXY=http://proxy\\n' >.env; " + store + ".env $0 delete HTTPS_PROXY; " + list, "OPENAI_API_KEY hidden\n"},
		{"shop", `echo 'OPENAI_API_KEY="sk-real-1234567890 "' >.env; ! ` + store + `.env true && ` + list, "OPENAI_API_KEY hidden\n"},
		{"shop", "echo OPENAI_API_KEY=hexr~api-keys~openai >.env; " + store + ".env true", "is unchanged"},
		{"shop", key + `echo 'COPY=${OPENAI_API_KEY}' >>.env; ` + store + `.env printenv COPY`, "\nhexr~OPENAI_API_KEY\n"},
		{"shop", `echo 'DB=${NOBODY}' >.env; $0 run true`, "can't compare with .env: line 1"},
		{"gateway", key + "OPENAI_BASE_URL=http://127.0.0.1:1/v1 " + store + ".env env", "OPENAI_BASE_URL=http://127.0.0.1:1/v1\n"},
		{"gateway", "printf 'ANTHROPIC_API_KEY=sk-ant-1234567890\\nANTHROPIC_API_URL=http://gateway\\n' >.env; " + store + ".env env", "ANTHROPIC_API_KEY=sk-ant-"}, // LangChain's name
		{"google", "echo GOOGLE_API_KEY=AIza12345678901234567890 >.env; " + store + ".env true", "hexrd hide --as dev/google -- COMMAND"},                           // it may be for Maps
		{"google", "echo GEMINI_API_KEY=AIza12345678901234567890 >.env; " + store + ".env printenv GOOGLE_API_KEY", "\nhexr~GEMINI_API_KEY\n"},
		{"google", "! $0 get GOOGLE_API_KEY --version 1 && $0 versions GOOGLE_API_KEY", "destroyed"},
		{"google", provisioner + "delete GEMINI_API_KEY --agent dev/google; echo GEMINI_API_KEY= >.env; " + store + ".env true; " +
			"echo AIza0987654321 | " + provisioner + "put GEMINI_API_KEY --agent dev/google", "hidden, bound to"},
		{"google", "! $0 run A=1 true", "`env NAME=VALUE"},
		{"search", "echo TAVILY_API_KEY=tvly-1234567890 >.env; " + store + ".env --proxy=false true", "--import .env --rewrite=false --proxy -- true"},
		{"search", "echo tvly-0987654321 | " + provisioner + "put new --broker tavily --agent dev/search; $0 run true", "not the hidden new"},
		{"search", store + ".env --proxy env", "TAVILY_API_KEY=" + wire.Placeholder("TAVILY_API_KEY")},
		{"search", "$0 run --proxy=false true", "only with --proxy"},
		{"search", store + ".env --proxy=false env", "TAVILY_API_KEY=" + wire.Placeholder("TAVILY_API_KEY")},
		{"search", provisioner + "delete TAVILY_API_KEY --agent dev/search; " + store + ".env env", "TAVILY_API_KEY=" + wire.Placeholder("TAVILY_API_KEY")},
		{"search", provisioner + "destroy TAVILY_API_KEY --all --agent dev/search; " + store + ".env --proxy=false env", "TAVILY_API_KEY=tvly-"},
		{"gone", key + store + ".env true; " + provisioner + "destroy OPENAI_API_KEY --version 1 --agent dev/gone; $0 run $0 list --deleted", "path stays hidden"},
		{"gone", "$0 run $0 describe OPENAI_API_KEY", "api.openai.com"},
		{"gone", `$0 run sh -c 'echo "KEY=$OPENAI_API_KEY."'`, "KEY=."},
		{"gone", store + ".env true", "1 added"},
		{"gone", "echo old-1234567890 | " + provisioner + "put OPENAI_API_KEY --scope spiffe://hexr.cloud/agent/dev/gone/main --broker custom --to https://stale.example; " +
			provisioner + "destroy OPENAI_API_KEY --version 1 --scope spiffe://hexr.cloud/agent/dev/gone/main; " + store + ".env $0 describe OPENAI_API_KEY", "https://api.openai.com"},
		{"gone", "$0 run --file /dev/shm/key=sk-mistyped true; $0 dev exec /hexr/auditor/ben -- $0 audit query | grep -c sk-mistyped || true", "after the =\n0\n"},
		{"gone", "$0 dev exec /hexr/operator/ann -- $0 block spiffe://hexr.cloud/agent/dev/gone/main; $0 run true; $0 dev exec /hexr/auditor/ben -- $0 audit query --outcome blocked", " list "},
		{"gone", provisioner + "run true || true", "only an agent can run a program"},
		{"own", "echo old-1234567890 | " + provisioner + "put OWN_KEY " + narrow + "echo OWN_KEY=new-1234567890 >.env; " + store + ".env $0 describe OWN_KEY", "/v1/responses"},
		{"own", provisioner + "delete OWN_KEY --agent dev/own; echo OWN_KEY= >blank.env; " + store + "blank.env true && " + store + ".env true", "https://api.openai.com/v1/responses"},
		{"own", "$0 run --proxy env", "OWN_KEY=" + wire.Placeholder("OWN_KEY")},
		{"own", "echo old-1234567890 | " + provisioner + "put OPENAI_API_KEY " + narrow + key + store + ".env $0 describe OPENAI_API_KEY", "/v1/responses"},
		{"hidden", "for owner in '--tenant dev' '--agent dev/hidden'; do echo v | " + provisioner + "put shared/key $owner; done; " +
			provisioner + "delete shared/key --agent dev/hidden; $0 run true; " + provisioner + "destroy shared/key --all --tenant dev", "can't use shared/key, because a deleted secret"},
		{"hidden", "for owner in '--tenant dev' '--agent dev/hidden'; do echo old-1234567890 | " + provisioner + "put K $owner --broker custom --to https://a.example; done; " +
			provisioner + "delete K --agent dev/hidden; echo same | " + provisioner + "put T --tenant dev; printf 'K=new-1234567890\\nT=same\\n' >.env; " +
			"! " + store + ".env true", "T: a secret with that name, possibly a deleted one, takes precedence"},
		{"hidden", "for p in K T; do " + provisioner + "destroy $p --all --tenant dev; done; " + store + ".env true 2>&1 | grep '2 added' && " + list, "K hidden\n"},
		{"nohup", `$0 run sh -c 'kill -INT $$; echo it goes on' & wait`, "it goes on"},
		{"nohup", `nohup $0 run sh -c 'kill -HUP $$; echo it goes on'`, "it goes on"},
		{"undone", "for v in 1 2 2; do echo A=$v >.env; " + store + ".env true; done; $0 run $0 destroy A --version 2; " + list, "A destroyed\n"},
		{"undone", "$0 run $0 describe A", "version  2, destroyed"},
		{"undone", store + ".env env", "\nA=2\n"},
		{"undone", "echo A= >.env; " + store + ".env env", "\nA=2\n"},
		{"own", "cp $XDG_STATE_HOME/hexrd-dev/ca.pem own.pem; REQUESTS_CA_BUNDLE=own.pem $0 run --proxy sh -c 'diff own.pem $REQUESTS_CA_BUNDLE' | cut -c1 | uniq | tail -n +2 | xargs echo changes:", "changes: >\n"},
		{"own", "HTTPS_PROXY=socks4://corp $0 run --proxy true", "connecting without your proxy"},
		{"declared", `echo '@hexr_agent("a", tenant="acme")' >a.py; $0 run sh -c "$0 whoami" a.py`, "/agent/acme/a/main"},
		{"declared", `echo A=1 >.env; $0 run true a.py`, "hexrd run --as acme/a --import FILE"},
		{"declared", `echo '@hexr_agent("b", "acme")' >b.py; $0 run sh -c "$0 whoami" b.py`, "/agent/acme/b/main"},
	} {
		shell := exec.CommandContext(t.Context(), "sh", "-c", `mkdir -p "$1"; cd "$1"; `+step.script, binary(t), step.project)
		shell.Dir, shell.Env = home, homeEnvironment(home)
		if out, err := shell.CombinedOutput(); err != nil || !strings.Contains(string(out), step.want) {
			t.Errorf("%s does not print %q: %v", step.script, step.want, err)
		}
	}
}

// TestDevClusterStartsOnce: several terminals share the cluster that one of them starts, and one whose nodes have ended
// is started again.
func TestDevClusterStartsOnce(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	home := t.TempDir()
	var terminals errgroup.Group
	for range 4 {
		terminals.Go(func() error { _, err := inHome(t, home, "run", "--", "true"); return err })
	}
	err := terminals.Wait()
	for _, args := range [][]string{{"dev", "kill", "n1"}, {"run", "--", "true"}, {"dev", "stop"}, {"dev", "exec", "acme/bot", "true"}, {"dev", "stop"}} {
		_, failed := inHome(t, home, args...)
		err = errors.Join(err, failed)
	}
	if err != nil {
		t.Fatal(err)
	}
	for verb, want := range map[string]string{"stop": "nothing to stop", "nodes": "no dev cluster"} {
		began := time.Now()
		if out, _ := inHome(t, home, "dev", verb); !strings.Contains(out, want) || time.Since(began) > 30*time.Second { // half of the time that commands wait for a starting cluster
			t.Errorf("without a cluster `hexrd dev %s` took %v: %s", verb, time.Since(began), out)
		}
	}
}

// TestDevClusterKeepsNoLock: `flock FILE hexrd run` starts the cluster, and the lock is free once the command has ended.
func TestDevClusterKeepsNoLock(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	home := t.TempDir()
	lock, err := os.Create(filepath.Join(home, "lock"))
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), binary(t), "run", "--", "true")
	cmd.Dir, cmd.Env, cmd.ExtraFiles = home, homeEnvironment(home), []*os.File{9: lock}
	defer func() { _, _ = inHome(t, home, "dev", "stop") }()
	if err := errors.Join(syscall.Flock(int(lock.Fd()), syscall.LOCK_EX), cmd.Run(), lock.Close()); err != nil {
		t.Fatal(err)
	}
	testcluster.Until(t, "the lock to be free", func() bool { // another test's child has it between fork and exec
		next, err := os.Open(lock.Name())
		return err == nil && errors.Join(syscall.Flock(int(next.Fd()), syscall.LOCK_EX|syscall.LOCK_NB), next.Close()) == nil
	})
}

// inHome runs hexrd as a user who has configured nothing. Its error includes the output.
func inHome(t *testing.T, home string, args ...string) (string, error) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), binary(t), args...)
	cmd.Dir, cmd.Env = home, homeEnvironment(home)
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("hexrd %s: %w: %s", strings.Join(args, " "), err, out)
	}
	return string(out), err
}

func homeEnvironment(home string) []string {
	return append(withoutCluster(), "XDG_STATE_HOME="+filepath.Join(home, "state"))
}

// withoutCluster is this process's environment without what leads to a cluster.
func withoutCluster() (env []string) {
	for _, variable := range os.Environ() {
		if !strings.HasPrefix(variable, "HEXR_") && !strings.HasPrefix(variable, "SPIFFE_") {
			env = append(env, variable)
		}
	}
	return env
}
