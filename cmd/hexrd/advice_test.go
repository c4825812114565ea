package main

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/certpem"
	"github.com/hexrdev/hexrd/internal/oidctest"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// background runs a command until stop is called or the test ends.
func (l laptop) background(line string) (stop func()) {
	cmd := l.command("exec " + line)
	if err := cmd.Start(); err != nil {
		l.t.Fatal(err)
	}
	stop = sync.OnceFunc(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	l.t.Cleanup(stop)
	return stop
}

func (l laptop) until(line string) {
	l.t.Helper()
	testcluster.Until(l.t, line, func() bool { return l.command(line).Run() == nil })
}

// startInPlace runs one node in the directory of `hexrd cert init`. It returns two shells there, of which only one has an identity.
func startInPlace(t *testing.T) (operator, anonymous laptop, stop func()) {
	t.Parallel()
	c := testcluster.New(t)
	c.Add("n1")
	anonymous = newLaptop(t, c, "HEXR_ADDR="+c.Addr(), "HEXR_CA_FILE=ca.pem")
	operator = laptop{t, anonymous.home, append([]string{"HEXR_CERT_FILE=ann/cert.pem", "HEXR_KEY_FILE=ann/key.pem"}, anonymous.env...)}
	operator.want("rm ca.pem; hexrd cert init prod.example --operator ann --nodes n1=$ADDR --host lb.example", 0, "")
	stop = anonymous.background("hexrd start --config n1/hexrd.yaml")
	operator.until("hexrd init --from .")
	return operator, anonymous, stop
}

func TestCIJobFollowsTheGuideAndTheAdvice(t *testing.T) {
	testpace.Costly(t)
	operator, job, _ := startInPlace(t)
	guide, err := os.ReadFile("../../docs/login.md")
	if err != nil {
		t.Fatal(err)
	}
	documented := func(start string) string { return string(regexp.MustCompile(start + ".*").Find(guide)) }
	rule, run := documented("hexrd identity add spiffe://prod.example/oidc/gh/"), strings.Replace(documented("hexrd run --env"), "./migrate", "printenv DATABASE_URL", 1)
	github := oidctest.New("https://ci.example", "hexrd://prod.example")
	operator.want("echo '"+string(github.JWKS())+"' | hexrd oidc add gh --kind github --owner-id 123 --jwks - --config n1/hexrd.yaml --issuer "+github.URL, 0, "")
	job.want("echo >token "+github.Token(oidctest.Claims{"sub": "s", "repository_owner_id": "123", "repository_id": "456", "event_name": "push", "environment": "prod"}), 0, "")
	job.env = append(job.env, "HEXR_OIDC_TOKEN_FILE=token")
	fill := strings.NewReplacer("AGENT", "ci", "NAME", "runner", "DIR", "broker", "SOCKET", "./broker.sock").Replace

	operator.want("hexrd identity add /oidc/gh/456/env/prod --provisioner acme/ci", 0, "")
	job.want("printf plain | hexrd put db/url --tenant acme; printf sk-1234567890 | hexrd put OPENAI_API_KEY --broker openai --tenant acme", 0, "")
	operator.want(fill(job.want(run, exit.Usage, "hexrd identity remove [^`]+")), 0, "agent acme/ci")
	job.want(run, 0, "\nplain\n")
	job.want(`printf 'a%%25\n\nb' | hexrd put db/key`, 0, "")
	job.want(strings.Replace(documented("hexrd get db/url"), "db/url", "db/key", 1), 0, "^::add-mask::a%2525\n::add-mask::b\n$")

	remove := "hexrd identity remove " + strings.TrimPrefix(operator.want(rule, exit.Failed, `rule \d+`), "rule ")
	operator.want(remove+"; "+rule, 0, "")
	operator.want(remove, exit.NotFound, "no such identity rule")
	job.want(run, 0, "\nplain\n")

	const hidden = "hexrd run --env K=OPENAI_API_KEY -- printenv K"
	job.want(job.want(hidden, exit.Usage, "hexrd broker[^`]*"), 0, "hexrd cert issue")
	operator.want(fill(job.want("hexrd broker", exit.Usage, "hexrd cert issue [^`]+")), 0, "")
	job.background(fill(job.want("hexrd broker", exit.Usage, "hexrd broker --cert [^`]+")))
	job.until("hexrd broker --check --listen ./broker.sock")
	job.want("HEXR_BROKER=./broker.sock "+hidden, 0, "hexr~")

	operator.want("hexrd cert issue /hexr/provisioner/acme/p --name p; hexrd cert issue acme/bot", 0, "")
	operator.want("printf sk-only-for-ci | "+job.want(hidden, exit.Usage, "hexrd put [^`]+")+" --cert p/cert.pem --key p/key.pem", 0, "")
	job.want(hidden, 0, "^sk-only-for-ci\n$")
	job.want("hexrd get OPENAI_API_KEY --cert acme-bot/cert.pem --key acme-bot/key.pem", exit.Denied, "BROKERED")
}

func TestAgentIsWarnedOfItsCertificate(t *testing.T) {
	testpace.Costly(t)
	operator, agent, _ := startInPlace(t)
	operator.want("hexrd cert issue acme/crew/a --name a; hexrd cert issue acme/crew/b --name b", 0, "")
	ageCertificate(t, operator.home, "b")
	const run = "hexrd run --identity a --identity b -- echo ran"
	agent.want("hexrd run --identity a -- true", 0, "^$")
	agent.want("hexrd status --cert b/cert.pem --key b/key.pem", 0, "warning: b/cert.pem expires")
	operator.want("hexrd status", 0, "WARNING +the certificate of [^ ]+/acme/crew/b expires")
	operator.want(agent.want(run, 0, "hexrd cert renew [^`]+"), 0, "")
	agent.want(run, 0, "^ran\n$")
	operator.want("hexrd status", 0, "^cluster")
}

// ageCertificate makes a certificate a year old, with a day left.
func ageCertificate(t *testing.T, dir, name string) {
	ca, badCA := tls.LoadX509KeyPair(dir+"/ca.pem", dir+"/ca.key")
	own, badOwn := tls.LoadX509KeyPair(dir+"/"+name+"/cert.pem", dir+"/"+name+"/key.pem")
	if badCA != nil || badOwn != nil {
		t.Fatal(badCA, badOwn)
	}
	own.Leaf.NotBefore, own.Leaf.NotAfter = time.Now().AddDate(-1, 0, 0), time.Now().AddDate(0, 0, 1)
	der, err := x509.CreateCertificate(rand.Reader, own.Leaf, ca.Leaf, own.Leaf.PublicKey, ca.PrivateKey)
	if err := errors.Join(err, os.WriteFile(dir+"/"+name+"/cert.pem", certpem.Encode(der), 0o600)); err != nil {
		t.Fatal(err)
	}
}

func TestMovedNodeGetsACertificateForItsAddress(t *testing.T) {
	testpace.Costly(t)
	operator, node, stop := startInPlace(t)
	stop()
	node.background("hexrd start --config n1/hexrd.yaml --advertise localhost:${ADDR#*:}")
	operator.until("hexrd status | grep 'not for its address'")
	operator.until("hexrd status")
	operator.want("hexrd cert renew --advertise localhost", exit.Failed, "exactly one node")
	operator.want("hexrd cert renew n1 --advertise 'a b'", exit.Failed, "not an address")
	operator.want(operator.want("hexrd status", 0, "hexrd cert renew [^`]+")+"; hexrd cert renew; cat n1/hexrd.yaml", 0, "advertise: localhost:")
	operator.until("hexrd status >out; ! grep WARNING out")
	pair, err := tls.LoadX509KeyPair(node.home+"/n1/cert.pem", node.home+"/n1/key.pem")
	if err != nil {
		t.Fatal(err)
	}
	if hosts := fmt.Sprint(pair.Leaf.DNSNames, pair.Leaf.IPAddresses); hosts != "[lb.example localhost] []" {
		t.Error(hosts)
	}
}
