package main

import (
	"maps"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/oidctest"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

const firstLogin = "hexrd login prod --addr $ADDR --bundle ca.pem"

// startCompany returns the laptops of an operator with a certificate and of Ann, who is not added yet.
func startCompany(t *testing.T) (p *oidctest.Provider, operator, ann laptop) {
	t.Parallel()
	return companyOf(t, testcluster.Start(t, 1))
}

func companyOf(t *testing.T, c *testcluster.Cluster) (p *oidctest.Provider, operator, ann laptop) {
	p = oidctest.Serve(t.TempDir(), "app")
	t.Cleanup(p.Close)
	operator, ann = newLaptop(t, c, "HEXR_CONTEXT=prod"), newLaptop(t, c, append(p.Env, "HEXR_CONTEXT=prod")...)
	operator.certificate(c, "op", "/hexr/operator/olga")
	operator.want("hexrd context add prod --addr $ADDR --identity op", 0, "")
	ann.want(firstLogin, exit.Precondition, "no provider for people")
	operator.want(addProvider(c, p), 0, "hexrd user add")
	p.SignInAs(oidctest.Person("Ann@acme.com"))
	return p, operator, ann
}

func addProvider(c *testcluster.Cluster, p *oidctest.Provider) string {
	return "echo '" + string(p.JWKS()) + "' | hexrd oidc add sso --kind people --client-id app --email-domain Acme.com --jwks - --issuer " + p.URL +
		" --data-dir " + c.Config("n1").DataDir + " --admin-socket " + c.Config("n1").AdminSocket
}

func TestColleagueSignsInAndIsRemoved(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := testcluster.Start(t, 1)
	_, operator, ann := companyOf(t, c)
	operator.want("hexrd user add ann@acne.com --operator", exit.Usage, "not an --email-domain")
	operator.want("hexrd user add ann@acme.com --auditor .", exit.Usage, "name of a tenant")
	operator.want("hexrd user add ANN@acme.com --provisioner acme", 0, "")
	ann.want(firstLogin+"; rm ca.pem", 0, `signed in as ann@acme.com \(provisioner/acme\)`)
	ann.want("find .local -exec ls -ld {} + | sed '/^....------/d'", 0, "^$")
	ann.want("echo v | hexrd put k --agent acme/bot", 0, "version 1")
	ann.want("hexrd get k", exit.Denied, "agent")
	ann.want("hexrd user add ann@acme.com --operator", exit.Denied, "operator")

	operator.want("hexrd user add ann@acme.com --provisioner acme --auditor acme --operator; hexrd user list", 0, "sso +auditor/acme, operator, provisioner/acme")
	ann.want("hexrd user remove ann@acme.com", exit.Precondition, "another operator") // she has the class without a new sign-in
	operator.want("hexrd user remove ann@acme.com --operator", 0, "no longer operator\n")
	ann.want("hexrd audit query", 0, `as auditor/acme.*ann_40acme.com`)

	var out testcluster.Buffer
	watch := ann.command("exec hexrd watch --agent acme/bot")
	watch.Stdout, watch.Stderr = &out, &out
	if err := watch.Start(); err != nil {
		t.Fatal(err)
	}
	testcluster.Until(t, "the watch", func() bool { return operator.command("hexrd audit query | grep -qw watch").Run() == nil })
	operator.want("hexrd user remove ann@acme.com", 0, "")
	testcluster.Until(t, "the end of the watch", func() bool { return strings.Contains(out.String(), "UNKNOWN_IDENTITY") })
	_ = watch.Wait()
	ann.want("hexrd list --agent acme/bot", exit.Denied, "UNKNOWN_IDENTITY")
	operator.want("hexrd user remove ann@acme.com", exit.NotFound, "no such person")

	// Her address still finds the rows of all her classes, and nobody else's.
	const callers = " | awk 'NR > 1 { print $5 }' | sed 's/.*acme.com//' | sort -u | xargs"
	operator.certificate(c, "auditor", "/hexr/auditor/al")
	const query = "HEXR_CONTEXT= hexrd audit query --addr $ADDR --cert auditor/cert.pem --key auditor/key.pem --bundle ca.pem --outcome granted --caller "
	operator.want(query+"Ann@acme.com"+callers, 0, "^/auditor/acme /operator /provisioner/acme\n$")
	operator.want(query+"bob@acme.com"+callers, 0, "^\n$")
}

func TestUnverifiedEmailIsSomebodyElse(t *testing.T) {
	testcluster.Long(t)
	p, operator, other := startCompany(t)
	operator.want("hexrd user add ann@acme.com --operator", 0, "")
	p.SignInAs(oidctest.Claims{"email": "ann@acme.com", "sub": "o'id|" + strings.Repeat("7", 70)})
	advice := other.want(firstLogin, exit.Denied, "hexrd user add 'sub:[^`]+")
	other.want("hexrd context list -o json", 0, "^$")
	operator.want(advice, 0, "")
	other.want(firstLogin, 0, `signed in as sub:o'id\|7+ \(provisioner/TENANT\)`)
}

func TestRemovingSomebodyWithUnverifiedEmail(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := testcluster.Start(t, 1)
	p, operator, ann := companyOf(t, c)
	p.SignInAs(oidctest.Claims{"email": "ann@acme.com", "sub": "o'id|7"})
	operator.want("hexrd user add ann@acme.com --operator", 0, "")
	operator.want(ann.want(firstLogin, exit.Denied, "hexrd user add [^`]+"), 0, "write down who")
	operator.want("hexrd user remove ann@acme.com -o json", 0, `"remaining_subjects":\[{"person":"sub:o'id.*may still have access`)
	advice := operator.want("unset HEXR_CONTEXT; hexrd user remove --context prod ann@acme.com", exit.NotFound, "hexrd user remove [^`]+")
	operator.want("unset HEXR_CONTEXT; "+advice, 0, "no longer provisioner/TENANT\n$")

	operator.want(addProvider(c, p)+" --replace --trust-unverified-email; hexrd oidc list", 0, `whoever can set.*acme.com \(also unverified\)`)
	operator.want("hexrd user add ann@acme.com --operator; hexrd audit query -o json", 0, "trust-unverified-email")
	ann.want(firstLogin, 0, "signed in as ann@acme.com")
	operator.want("hexrd user remove ann@acme.com", 0, "no longer operator\n$")
	ann.want("hexrd members", exit.Denied, "UNKNOWN_IDENTITY")
}

func TestRemovingASubjectWhoseAddressRemains(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	p, operator, ann := companyOf(t, testcluster.Start(t, 1))
	p.SignInAs(oidctest.Claims{"email": "ann@acme.com", "email_verified": "1", "sub": "7"})
	operator.want("hexrd user add ann@acme.com --operator; hexrd user add sub:7 --operator", 0, "")
	ann.want(firstLogin, 0, "signed in as sub:7")
	operator.want(operator.want("hexrd user remove sub:7", 0, "hexrd user list[^`]*"), 0, "ann@acme.com")
	ann.want("hexrd login prod", 0, "signed in as ann@acme.com")
}

func TestSignInIsRefreshedUntilLogout(t *testing.T) {
	testcluster.Long(t)
	p, operator, ann := startCompany(t)
	operator.want("hexrd user add ann@acme.com --operator", 0, "")
	ann.want(firstLogin, 0, "")
	const file = " .local/state/hexrd-contexts/prod/context.json"
	const expire = `sed 's/"expires_at": "2/"expires_at": "1/; s/"id_token": "/&spent/'` + file + " >edited; cat edited >" + file + ";"
	for range 2 {
		ann.want(expire+"for i in 1 2 3; do hexrd members & done; wait", 0, "(.*\nn1 ){3}")
	}
	ann.want("cp"+file+" copy; hexrd logout; ! grep -r token .local", 0, "signed out of prod")
	ann.want("hexrd status", exit.Unauthenticated, "not signed in: run `hexrd login prod`")
	ann.want("cp copy"+file+";"+expire+"hexrd members", exit.Unauthenticated, "revoked: run `hexrd login prod`")
	ann.want("hexrd login prod; hexrd members", 0, "n1")

	p.Close()
	ann.want(expire+"hexrd members", exit.Unavailable, "refresh the sign-in")
	ann.want("hexrd logout; ! grep -r token .local", 0, "did not revoke")
}

func TestSignInAndEmergencyCertificateWorkWithoutEachOther(t *testing.T) {
	testcluster.Long(t)
	p, operator, _ := startCompany(t)
	operator.env = append(operator.env, p.Env...)
	operator.want("hexrd user add ann@acme.com --operator; hexrd login; mv op offline; hexrd members", 0, "n1")
	p.Close()
	operator.want(`mv offline op; sed -i.old 's/"expires_at": "2/"expires_at": "1/' .local/state/hexrd-contexts/prod/context.json; hexrd members`,
		0, "the sign-in failed.*n1")
	operator.want("hexrd cert init td --dir new --nodes a --operator o --unseal tpm:; hexrd context add prod --from new; cmp new/ca.pem .local/state/hexrd-contexts/prod/ca.pem",
		0, "has operator:")
}

func TestPersonWithTwoTenants(t *testing.T) {
	testcluster.Long(t)
	_, operator, ann := startCompany(t)
	operator.want("hexrd user add ann@acme.com --auditor acme,beta --provisioner acme,beta", 0, "")
	ann.want(firstLogin, 0, "")
	for _, caller := range []string{"agent/beta", "beta/bot", "beta/bot/main"} {
		ann.want("hexrd audit query --caller "+caller, 0, "as auditor/beta")
	}
	advice := ann.want("echo OPENAI_API_KEY=sk-1234567890 >env; hexrd import --context prod env --agent beta/bot", exit.Usage, "hexrd import [^`]+ --hide")
	ann.want("unset HEXR_CONTEXT; "+advice, 0, "OPENAI_API_KEY +https://api.openai.com")
	for _, person := range []string{"ann@acme.com", "/oidc/sso/email/ann_40acme.com"} {
		operator.want("hexrd block "+person, exit.Usage, "hexrd user remove")
	}
	operator.want("hexrd cert init td --dir ca; hexrd cert issue --dir ca agent/beta/bot/writer", 0, "td/agent/beta/bot/writer")
}

func TestContextOutlivesTheNodeOfItsLogin(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	c := testcluster.Start(t, 2)
	_, operator, ann := companyOf(t, c)
	operator.want("hexrd user add ann@acme.com --operator", 0, "")
	ann.want(firstLogin+"; grep -rF "+c.Addresses("n2")[0]+" .local", 0, "")
	c.Join("n3")
	testcluster.Until(t, "n3 to vote", func() bool {
		m, _ := c.Operator.Members(t.Context())
		return m.GetVoters() == 3
	})
	ann.want("hexrd members; grep -rF "+c.Addresses("n3")[0]+" .local", 0, "")

	c.Stop("n1")
	ann.want("hexrd members", 0, "n3")
	ann.certificate(c, "bot", "/agent/acme/bot/main")
	ann.want("hexrd run --identity bot -- hexrd whoami", 0, "acme/bot")
	ann.want("hexrd logout; hexrd login prod; "+firstLogin+"; hexrd context list", 0, "prod +"+c.Addr()+" +ann")
	ann.want("hexrd members --addr $ADDR --timeout 1s", exit.Unavailable, "")
	ann.want("hexrd context add prod --addr "+testcluster.FreeAddress(t)+"; hexrd members --timeout 1s", exit.Unavailable, "")
}

func TestParallelLoginsWait(t *testing.T) {
	testpace.Costly(t)
	_, operator, ann := startCompany(t)
	operator.want("hexrd user add ann@acme.com --operator; hexrd settings set rate_per_second 20; hexrd settings set rate_burst 10", 0, "")
	ann.want("for i in $(seq 12); do hexrd login c$i --addr $ADDR --bundle ca.pem --timeout 1m & done; wait", 0, "(signed in as.*){12}")
}

func TestNoRefreshTokenOutlivesLogout(t *testing.T) {
	testcluster.Long(t)
	p, operator, ann := startCompany(t)
	operator.want("hexrd user add ann@acme.com --operator", 0, "")
	for name, c := range map[string]struct {
		logins []oidctest.Claims
		valid  int // after them
		end    string
	}{
		"separate sessions":      {[]oidctest.Claims{{"sid": "1"}, {"sid": "1"}, {"sid": "2"}}, 1, "hexrd logout"},
		"separate accounts":      {[]oidctest.Claims{{"sub": "1"}, {"sub": "2"}}, 1, "hexrd logout"},
		"one session":            {[]oidctest.Claims{{"sid": "1", "grant": "g"}, {"sid": "1", "grant": "g"}}, 2, "hexrd logout"},
		"one grant, without sid": {[]oidctest.Claims{{"grant": "g"}, {"grant": "g"}}, 2, "hexrd logout"},
		"many, without sid":      {make([]oidctest.Claims, 18), 17, "hexrd context remove prod"},
		"another CA":             {make([]oidctest.Claims, 2), 2, "cat ca.pem ca.pem >new.pem; hexrd context add prod --bundle new.pem"},
	} {
		for _, claims := range c.logins {
			person := oidctest.Person("ann@acme.com")
			maps.Copy(person, claims)
			p.SignInAs(person)
			ann.want(firstLogin, 0, "")
		}
		before := p.ValidTokens()
		ann.want(c.end+" >/dev/null", 0, "^$")
		if after := p.ValidTokens(); before != c.valid || after != 0 {
			t.Errorf("%s: %d tokens were valid after the logins, and %d at the end", name, before, after)
		}
	}
}

func TestRolesOfAPerson(t *testing.T) {
	testpace.Costly(t)
	_, operator, ann := startCompany(t)
	for _, wrong := range []string{"team", "team/*", "'team/shop/{process}'", "team/shop/main/more", "team/../main", "--operator"} {
		operator.want("hexrd user add ann@acme.com --agent "+wrong, exit.Usage, "--agent takes TENANT/AGENT")
	}
	operator.want("hexrd user add ann@acme.com --agent team/shop --agent team/shop/main,team/shop/writer,team/shop/reader,team/shopper", 0, "")
	ann.want(firstLogin, 0, "signed in as ann@acme.com")
	operator.want("hexrd user remove ann@acme.com --agent team/shop/reader", 0, "no longer agent/team/shop/reader\n")
	operator.want("hexrd user remove ann@acme.com --agent team/shop", 0, "no longer agent/team/shop/main or agent/team/shop/writer\n")
	operator.want("hexrd user list", 0, "sso +agent/team/shopper/main\n")
}
