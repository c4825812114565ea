package main

import (
	"cmp"
	"runtime"
	"strings"
	"testing"

	"github.com/spiffe/go-spiffe/v2/workloadapi"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/oidctest"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

const asShop = "hexrd run --context prod --as team/shop "

// startTeam returns the laptops of an operator who is also a provisioner, and of Bob and Eve, who have only the role team/shop/main.
// The agent has the readable secret SETTING.
func startTeam(t *testing.T) (operator, bob, eve laptop) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	p, operator, _ := companyOf(t, c)
	operator.certificate(c, "team", "/hexr/provisioner/team/olga")
	operator.want("hexrd context add prod --identity team; echo provided | hexrd put SETTING --agent team/shop", 0, "")
	signIn := func(address string) laptop {
		l := newLaptop(t, c, p.Env...)
		operator.want("hexrd user add "+address+" --agent team/shop", 0, "")
		p.SignInAs(oidctest.Person(address))
		advice := l.want(firstLogin, 0, "run --as [^`]+")
		l.want("mkdir -p shop/sub; HEXR_CONTEXT=prod hexrd "+advice, 0, "SETTING")
		return l
	}
	return operator, signIn("bob@acme.com"), signIn("eve@acme.com")
}

func TestPersonRunsOnlyInNamedRoles(t *testing.T) {
	testpace.Costly(t)
	operator, bob, _ := startTeam(t)
	const show = `--env S=SETTING -- sh -c 'echo "$S [$HEXR_CONTEXT$HEXR_CERT_FILE$HEXR_OIDC_TOKEN_FILE]"; hexrd whoami'`
	const shown = `^provided \[\]\n.*bob_40acme.com/agent/team/shop/main`
	bob.want(asShop+show, 0, shown)
	bob.want("HEXR_CONTEXT=prod HEXR_CERT_FILE=own HEXR_OIDC_TOKEN_FILE=own hexrd run --as team/shop,team/shop/main "+show, 0, shown)
	bob.want(asShop+"--only SETTING -- sh -c 'echo $SETTING; hexrd whoami'", exit.Usage, "^provided\n.*no identity")

	bob.want("hexrd run --context prod -- touch started", exit.Usage, "--as TENANT/AGENT")
	bob.want("hexrd run --context prod:agent -- touch started", exit.Usage, "--as TENANT/AGENT")
	bob.want("hexrd run --context prod --as 'team/*' -- touch started", exit.Usage, "TENANT/AGENT/ROLE")
	bob.want(asShop+"--sandbox -- touch started", exit.Usage, "only with the dev cluster")
	bob.want(asShop+"--import /dev/null -- touch started", exit.Usage, "only with the dev cluster")
	bob.want(asShop+"-- hexrd run --as team/shop/writer -- touch started", exit.Usage, "--as works only")
	const both = "hexrd run --context prod --as team/shop,team/shop/writer -- "
	advice := bob.want(both+"touch started", exit.Denied, "hexrd user add [^`]+")
	bob.want("test ! -e started", 0, "")
	operator.want(advice, 0, "")
	bob.want(both+"printenv HEXR_AGENT_NAME", 0, "^shop\n$")

	// Several roles get main too, but only from a person who has it.
	const crew = "hexrd run --context prod --as team/shop/reader,team/shop/writer -- sh -c 'echo [$HEXR_AGENT_NAME]'"
	operator.want("hexrd user add bob@acme.com --agent team/shop/reader", 0, "")
	bob.want(crew, 0, `^\[shop\]`)
	operator.want("hexrd user remove bob@acme.com --agent team/shop/main", 0, "")
	bob.want(crew, 0, `^\[\]`)

	bob.want("hexrd logout; "+crew, exit.Unauthenticated, "hexrd login prod")
}

func TestProgramLacksThePersonsOtherClasses(t *testing.T) {
	testpace.Costly(t)
	operator, bob, _ := startTeam(t)
	operator.want("hexrd user add bob@acme.com --auditor team --agent team/other", 0, "")
	bob.want(asShop+"-- true", 0, "^$")
	bob.want("hexrd status --context prod || true", 0, "as auditor/team")
	operator.want("hexrd user add bob@acme.com --operator --provisioner team", 0, "")
	bob.want(asShop+"-- true", 0, "^hexrd: the program can read your stored sign-in, [^\n]* operator and provisioner/team\n$")
	bob.want(asShop+"-- hexrd user list", exit.Denied, "operator")
	bob.want(asShop+"-- env 2>/dev/null | sed -n '/operator/p; /provisioner/p'", 0, "^$")

	var socket testcluster.Buffer
	run := bob.command("exec " + asShop + "-- sh -c 'echo $SPIFFE_ENDPOINT_SOCKET; exec cat'")
	run.Stdout = &socket
	stdin, err := run.StdinPipe()
	if err = cmp.Or(err, run.Start()); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = stdin.Close(), run.Wait() }()
	testcluster.Until(t, "the program", func() bool { return strings.HasSuffix(socket.String(), "\n") })
	svids, err := workloadapi.FetchX509SVIDs(t.Context(), workloadapi.WithAddr(strings.TrimSpace(socket.String())))
	if err != nil || len(svids) != 1 || !strings.HasSuffix(svids[0].ID.Path(), "/agent/team/shop/main") {
		t.Errorf("the Workload API offers %d SVIDs, want only the role's: %v", len(svids), err)
	}
}

func TestPersonsRunIgnoresAColleaguesSecrets(t *testing.T) {
	testpace.Costly(t)
	operator, bob, eve := startTeam(t)
	const put = "echo https://eu.api.openai.com/v1 | hexrd put --context prod "
	for _, name := range []string{"API_URL", "OPENAI_BASE_URL", "LATER"} {
		bob.want(put+name, 0, "sets no variable")
	}
	bob.want(asShop+"-- sh -c 'echo v | hexrd put NESTED'", 0, "sets no variable")
	eve.want("echo API_URL= >names; "+asShop+"--env-names names -- env", exit.NotFound, "ignoring API_URL.*Ask a provisioner")
	eve.want("API_URL=own "+asShop+"--env-names names -- printenv API_URL", 0, "\nown\n$")
	for _, flags := range []string{"--env U=API_URL", "--only API_URL", "--file /dev/shm/$$=API_URL", "-- hexrd run --env U=API_URL"} {
		eve.want(asShop+flags+" -- env", exit.NotFound, "ignoring API_URL")
	}
	operator.want("echo sk-readable | hexrd put OPENAI_API_KEY --broker none --agent team/shop", 0, "^[^\n]*\nOPENAI_API_KEY: version 1")
	eve.want(asShop+"--env OPENAI_API_KEY=OPENAI_API_KEY -- sh -c 'echo [$OPENAI_BASE_URL]'", 0, `^\[\]`)

	// Bob's narrower secret hides none that a provisioner stores later, even when he deletes it.
	operator.want("echo provided | hexrd put LATER --tenant team", 0, "")
	eve.want(asShop+"--env L=LATER -- printenv L", 0, "^provided\n$")
	bob.want("hexrd delete --context prod LATER", 0, "")
	eve.want(asShop+"--env L=LATER -- printenv L", 0, "^provided\n$")
	bob.want(put+"SETTING", exit.Denied, "")
}

func TestPersonsFileIsNotRefreshedFromAColleaguesSecret(t *testing.T) {
	testpace.Costly(t)
	if runtime.GOOS != "linux" {
		t.Skip("it needs /dev/shm")
	}
	operator, bob, eve := startTeam(t)
	bob.want("echo from-bob | hexrd put --context prod config", 0, "")
	operator.want("echo provided | hexrd put config --tenant team", 0, "")
	var out testcluster.Buffer
	run := eve.command(`f=/dev/shm/hexrd-test-$$; exec ` + asShop + `--file $f=config -- sh -c "cat $f; exec cat"`)
	run.Stdout, run.Stderr = &out, &out
	stdin, err := run.StdinPipe()
	if err = cmp.Or(err, run.Start()); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = stdin.Close(), run.Wait() }()
	testcluster.Until(t, "the file", func() bool { return strings.Contains(out.String(), "provided") })
	operator.want("hexrd destroy config --all --tenant team", 0, "")
	testcluster.Until(t, "the file's removal", func() bool { return strings.Contains(out.String(), "no longer exists") })
}

func TestLinkAppliesOnlyToRun(t *testing.T) {
	testpace.Costly(t)
	operator, bob, _ := startTeam(t)
	const link = "cd shop; hexrd project link --context prod "
	advice := bob.want(link+"team/shop/writer", exit.Denied, "hexrd user add [^`]+")
	bob.want("hexrd project list", 0, "no projects")
	operator.want(advice, 0, "")
	bob.want(link+"team/shop/writer --proxy; hexrd project list", 0, `team/shop/writer +yes`)
	bob.want("cd shop; hexrd run -- true", exit.Usage, "need a broker")
	bob.want(link+"team/shop; hexrd project list", 0, `DIRECTORY\nteam/shop +- +\S+/shop \(context prod\)\n$`)

	bob.want("cd shop/sub; hexrd run --env S=SETTING -- printenv S", 0, `^hexrd: running as agent team/shop in the context prod, linked to \S+/shop\nprovided\n$`)
	bob.want("cd shop; hexrd run --context prod -- hexrd run -- hexrd whoami", 0, "team/shop/main")
	bob.want("cd shop; hexrd run --as team/shop/writer -- hexrd whoami", 0, "team/shop/writer in.*team/shop/writer")
	bob.want("cd shop; HEXR_ADDR=$ADDR hexrd run -- true", exit.Usage, "no identity")
	bob.want("cd shop; hexrd context add other --addr $ADDR --bundle ../ca.pem; hexrd run --context other -- true", exit.Usage, "never gets")
	for _, command := range []string{"run --import /dev/null -- true", "run --sandbox -- true", "hide -- true", "project roles a", "project link dev/shop"} {
		bob.want("cd shop; hexrd "+command, exit.Usage, "^hexrd: wrong usage: this directory is linked to the context prod")
	}
	for _, command := range []string{"put SETTING", "list", "import /dev/null"} {
		bob.want("cd shop; echo v | hexrd "+command, exit.Usage, "applies only to `hexrd run`.*add --context prod")
	}

	advice = bob.want("cd shop; hexrd context remove prod; hexrd run -- true", exit.Usage, "hexrd project forget [^`]+")
	bob.want(advice+"; hexrd project list; ls .local/state", 0, "^forgot team/shop in the context prod.*no projects[^\n]*\nhexrd-contexts\n$")
}

func TestRepositoryChoosesNoRole(t *testing.T) {
	testpace.Costly(t)
	operator, bob, _ := startTeam(t)
	operator.want("hexrd user add bob@acme.com --agent team/shop/writer", 0, "")
	defer bob.want("hexrd dev stop", 0, "")
	bob.want(`cd shop
		printf 'HEXR_CONTEXT=prod\nHEXRD_CONTEXT=prod\nHEXRD_AS=team/shop/writer\nHEXR_AGENT_NAME=shop\n' | tee .env.local >.env
		printf 'from hexr import hexr_agent\n@hexr_agent(name="shop", tenant="team", role="writer")\ndef f(): pass\n' >agent.py
		printf '#!/bin/sh\nexec hexrd whoami\n' >python; chmod +x python
		mkdir .hexrd; echo '[{"dir":"'$(pwd -P)'","agent":"team/shop","context":"prod"}]' | tee .hexrd/links.json >.hexrd/projects.json`, 0, "")
	const run = "hexrd run --load -- ./python agent.py"
	bob.want("cd shop; set -a; . ./.env; "+run, exit.Usage, "never gets your identities")
	bob.want("cd shop; HEXR_DEV_DIR=$PWD/.hexrd hexrd run --context prod -- true", exit.Usage, "never gets your identities")
	bob.want("cd shop; HEXR_CONTEXT=prod hexrd project link team/shop", exit.NotFound, "--context")
	bob.want("cd shop; hexrd project link --context prod team/shop; "+run, 0, "acme.com/agent/team/shop/main")

	bob.want("cd shop; hexrd run --as dev/mcp -- hexrd whoami", 0, "\nspiffe://[^/]+/agent/dev/mcp/main")
	operator.want("hexrd user add bob@acme.com --agent pay/billing", 0, "")
	bob.want("cd shop; hexrd run --as team/shop,pay/billing -- hexrd whoami", 0, "\nspiffe://[^/]+/agent/team/shop/main")
	bob.want("cd shop; hexrd run --as dev/mcp --import /dev/null -- true", exit.Usage, "linked to the context prod")

	// Without the link, the source names an agent of the dev cluster, whose project then rules out a link.
	bob.want("cd shop; hexrd project forget; "+run, 0, "spiffe://[^/]+/agent/team/shop/writer")
	advice := bob.want("cd shop; hexrd project link --context prod team/shop", exit.Usage, "hexrd project forget [^`]+")
	bob.want("echo pw | hexrd dev backup file", 0, "")
	bob.want("cd shop; "+advice+"; hexrd project link --context prod team/shop", 0, "now uses team/shop")
	bob.want("hexrd dev stop; echo pw | hexrd dev restore file --replace; cd shop; hexrd run -- hexrd whoami", 0, "acme.com/agent/team/shop/main")
}
