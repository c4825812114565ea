package system

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/egress"
	"github.com/hexrdev/hexrd/internal/oidctest"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// whoseSecrets prints the secret that `hexrd run` read and the one that the program reads itself. Then it uses a brokered key.
const whoseSecrets = `cd /; echo "$WHO $("$1" get WHO)"
python3 -c 'import os, urllib.request as r
assert "127.0.0.1" in (os.getenv("OPENAI_BASE_URL") or os.environ["HTTPS_PROXY"])
url = os.getenv("OPENAI_BASE_URL", "https://api.openai.com/v1") + "/models"
r.urlopen(r.Request(url, headers={"Authorization": "Bearer " + os.environ["OPENAI_API_KEY"]}))'`

// startIdentities starts a dev cluster with the projects a and b. Each has its name in WHO and in a brokered key, and the
// files cert.pem, key.pem and token. The result is a script that sets $A and $B to their Workload APIs, and $ADDR and $CA.
func startIdentities(t *testing.T, home string, received io.Writer) string {
	t.Cleanup(func() { _ = dev.Stop(context.WithoutCancel(t.Context()), filepath.Join(home, "state", "hexrd-dev")) })
	runSteps(t, home, []projectStep{{".", "export " + strings.Join(serveShopServices(t, received), " ") + "; hexrd run true", ""}})
	control, err := dev.Find(t.Context(), filepath.Join(home, "state", "hexrd-dev"))
	if err != nil {
		t.Fatal(err)
	}
	broker, brokerErr := control.Broker(t.Context(), "dev", egress.Proxy{}, "")
	nodes, nodesErr := control.Processes(t.Context())
	a, aErr := control.Access(t.Context(), "dev/a", 0)
	b, bErr := control.Access(t.Context(), "dev/b", 0)
	if err := errors.Join(brokerErr, nodesErr, aErr, bErr, os.WriteFile(filepath.Join(home, "whose.sh"), []byte(whoseSecrets), 0o600)); err != nil {
		t.Fatal(err)
	}
	issuer := oidctest.New("https://issuer.invalid", "our-own-audience")
	steps := []projectStep{{".", fmt.Sprintf(`echo '%s' | hexrd oidc add ci --kind generic --issuer %s --audience %s --jwks - --admin-socket %s`,
		issuer.JWKS(), issuer.URL, issuer.Audience, nodes[0].Admin), "added"}}
	for _, name := range []string{"a", "b"} {
		steps = append(steps, projectStep{name, fmt.Sprintf(`n=%s ca=%s; echo %s >token
			import "WHO=$n\nOPENAI_API_KEY=sk-real-$n-1234567890"
			hexrd cert issue dev/$n --name $n --dir $ca --ca-key $ca/ca-key.pem; cp $ca/$n/*.pem .
			hexrd dev exec /hexr/operator/ann -- "$0" identity add spiffe://hexr.cloud/oidc/ci/$n --tenant dev --agent $n`,
			name, filepath.Join(a.Dir, "ca"), issuer.Token(oidctest.Claims{"sub": name})), ""})
	}
	if runSteps(t, home, steps); t.Failed() {
		t.FailNow()
	}
	saveAsSEC1(t, filepath.Join(home, "a", "key.pem"))
	return fmt.Sprintf("A=%s B=%s ADDR=%s CA=%s; export HEXR_BROKER=%s; ", a.Socket, b.Socket, a.Addrs[0], a.Bundle, broker)
}

// TestOneIdentity offers hexrd the agents a and b in several ways. In each case a must win, for everything that the command does.
func TestOneIdentity(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	home, received := t.TempDir(), &testcluster.Buffer{}
	prelude := startIdentities(t, home, received)
	const (
		cluster = "HEXR_ADDR=$ADDR HEXR_CA_FILE=$CA "
		socketB = cluster + "SPIFFE_ENDPOINT_SOCKET=$B"
		filesA  = cluster + "HEXR_CERT_FILE=../a/cert.pem HEXR_KEY_FILE=../a/key.pem"
		filesB  = cluster + "HEXR_CERT_FILE=cert.pem HEXR_KEY_FILE=key.pem"
		loginA  = cluster + "HEXR_OIDC_TOKEN_FILE=../a/token"
		loginB  = " HEXR_OIDC_TOKEN_FILE=token"
		devB    = "$(hexrd dev env dev/b)"
		certA   = "--cert ../a/cert.pem --key ../a/key.pem"
	)
	for name, c := range map[string]struct{ dir, variables, flags string }{
		"the project":                 {"a", "HEXR_ADDR=", ""},
		"--as over the project":       {"b", "HEXR_ADDR=", "--as dev/a"},
		"--as over --socket":          {"b", devB, "--as dev/a --socket $B"},
		"--socket over the project":   {"b", "HEXR_ADDR=", "--socket $A --addr $ADDR"},
		"--socket over a socket":      {"b", socketB, "--socket $A"},
		"--socket over files":         {"b", filesB, "--socket $A"},
		"--cert over the project":     {"b", "HEXR_ADDR=", certA + " --addr $ADDR --bundle $CA"},
		"--cert over a socket":        {"b", socketB, certA},
		"--cert over a dev shell":     {"b", devB, certA},
		"--cert over --socket":        {"b", cluster, certA + " --socket $B"},
		"--cert over files and login": {"b", filesB + loginB, certA},
		"--key over a socket":         {"b", socketB + " HEXR_CERT_FILE=../a/cert.pem", "--key ../a/key.pem"},
		"--addr over its variable":    {"b", "HEXR_ADDR=no-port SPIFFE_ENDPOINT_SOCKET=$A", "--addr $ADDR"},
		"a socket over files":         {"b", filesB + loginB + " SPIFFE_ENDPOINT_SOCKET=$A", ""},
		"files over a login":          {"b", filesA + loginB, ""},
		"a login over the project":    {"b", loginA, ""},
	} {
		t.Run(name, func(t *testing.T) {
			if c.variables != socketB {
				testcluster.Long(t)
			}
			before := received.String()
			script := prelude + "export " + c.variables + "; hexrd run --env WHO=WHO " + c.flags + ` sh -e ~/whose.sh "$0"`
			runSteps(t, home, []projectStep{{c.dir, script, "(^|\n)a a\n$"}})
			if sent := strings.TrimPrefix(received.String(), before); !strings.Contains(sent, "sk-real-a-") {
				t.Errorf("the service received %q", sent)
			}
		})
	}
	t.Run("other commands", func(t *testing.T) {
		shell := prelude + "export " + socketB + "; "
		runSteps(t, home, []projectStep{
			{"b", shell + "hexrd get WHO " + certA, "^a$"},
			{"b", shell + "! hexrd jwt " + certA, "not certificate files"},
			{"b", shell + "hexrd jwt --audience spiffe://hexr.cloud/hexr/broker/dev/x " + certA +
				` | python3 -c 'import base64; print(base64.urlsafe_b64decode(input().split(".")[1] + "=="))'`, "/agent/dev/a/"},
			{"a", `echo 1 | hexrd put R; hexrd rotate R --length 20 --verify "cd /; $0 whoami"`, "/agent/dev/a/main"},
		})
	})
	t.Run("--only withholds credentials", func(t *testing.T) {
		shell := prelude + "export " + loginA + ` ID_TOKEN=$(cat ../a/token) JOB=$(cat token) VAULT_TOKEN=opaque ` +
			`HEADER="Bearer $(hexrd jwt --socket $A)" EDITOR=vi; `
		runSteps(t, home, []projectStep{
			{"b", shell + `hexrd run --only WHO env >out; grep -cE 'ey[^.]*[.]ey|opaque|SPIFFE|OIDC' out || grep -E '^(WHO|EDITOR)=' out | sort`,
				"HEADER, ID_TOKEN, JOB, VAULT_TOKEN. .*\n0\nEDITOR=vi\nWHO=a\n$"},
			{"b", shell + "echo other | hexrd put VAULT_TOKEN; hexrd run --only VAULT_TOKEN printenv VAULT_TOKEN", "\nother\n$"},
			{"b", shell + "hexrd run printenv VAULT_TOKEN", "^opaque\n$"},
		})
	})
}
