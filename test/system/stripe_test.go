package system

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// runStripeSteps is runSteps with a stand-in for Stripe, which names the kind of key that it got. `charge USER` calls it.
func runStripeSteps(t *testing.T, steps []projectStep) {
	t.Helper()
	const secret = "Zq8Lm2Xv7Rt4Kp9Wn3Yb6Hd1"
	service, err := dev.ServeHTTPS(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = fmt.Fprintln(w, "got", strings.TrimSuffix(r.Header.Get("Authorization"), "_"+secret))
	}), "api.stripe.com")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = service.Close() }()
	home := t.TempDir()
	defer func() { _, _ = inHome(t, home, "dev", "stop") }()
	if err := os.WriteFile(filepath.Join(home, "ca.pem"), service.Certificate, 0o600); err != nil {
		t.Fatal(err)
	}
	for i := range steps {
		steps[i].script = fmt.Sprintf(`name=STRIPE_SECRET_KEY live=sk_live_%s test=sk_test_%[1]s; unset HTTPS_PROXY https_proxy
			export HEXRD_UPSTREAM_CA=$HOME/ca.pem HEXRD_PRIVATE=127.0.0.1/32 HEXRD_CONNECT_TO=api.stripe.com:443=%s
			show() { hexrd run "$@" printenv $name; }
			charge() { hexrd run sh -c "curl -sS -u $1: https://api.stripe.com/v1/charges"; }
			`, secret, service.Address) + steps[i].script
	}
	runSteps(t, home, steps)
}

// shownAfter matches a last line with Stripe's placeholder.
func shownAfter(lead string) string { return "(^|\n)" + lead + "hexr~STRIPE_SECRET_KEY\n$" }

func TestImportShowsTheModeOfAStripeKey(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	const comment = `# hexrd: --to https://api.stripe.com/v1`
	runStripeSteps(t, []projectStep{
		{"shop", "import $name=$live; show", shownAfter("sk_live_")},
		{"shop", `charge '$STRIPE_API_KEY'; charge hexr~$name`, "got Bearer sk_live\n.*got Bearer sk_live\n$"},
		{"shop", "import $name=$live", "1 unchanged"},
		{"shop", "import $name=r${test#s}; show", shownAfter("rk_test_")},
		{"shop", `import "CLERK_SECRET_KEY=$live\nOPENAI_API_KEY=sk-proj-$test"; hexrd run printenv CLERK_SECRET_KEY OPENAI_API_KEY`, `\nsk_live_\w+\nhexr~OPENAI_API_KEY\n$`},
		{"shop", "echo $name=$test >.env; hexrd run --import .env true; charge sk_test_hexr~$name; show", "NO_LEAD.*" + shownAfter(`sk_test_\w{32}`)},
		{"old", "import $name=$test --proxy; import $name=$live --proxy=only; echo $test | hexrd put $name; show", shownAfter("")},
		{"narrow", `import "` + comment + `\n$name=$test"; show`, shownAfter("sk_test_")},
		{"narrow", `import "` + comment + ` --lead\n$name=$test"; show`, shownAfter(`sk_test_\w{32}`)},
	})
}

func TestPutChangesTheModeOfAStripeKey(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	runStripeSteps(t, []projectStep{
		{"shop", "import $name=$test; echo $live | hexrd put $name; show", "now starts with sk_live_.*" + shownAfter("sk_live_")},
		{"shop", "hexrd rollback $name; show", shownAfter("sk_test_")},
		{"shop", "echo $live | hexrd put $name --broker stripe; show", shownAfter("sk_live_")},
		{"shop", "hexrd delete $name; echo $test | hexrd put $name; show", shownAfter("sk_test_")},
		{"shop", "echo $live | hexrd put $name --scope billing; show --as dev/shop/billing", shownAfter("sk_live_")},
		{"shop", "show --as dev/shop/main,dev/shop/billing", shownAfter("")},
		{"shop", "show --as dev/shop/main,dev/shop/other", shownAfter("sk_test_")},
		{"shop", `hexrd run --as dev/shop/main,dev/shop/billing sh -c 'cat $HEXR_ROLES; curl -sS -u $STRIPE_API_KEY: https://api.stripe.com/v1'`,
			`billing":[^}]*"sk_live_hexr~.*main":[^}]*"sk_test_hexr~.*NO_ROLE`},
		{"shop", "echo p${live#s} | hexrd put $name", "does not fit"},
		{"shop", "echo $live | hexrd rotate $name", "does not fit"},
		{"outside", "echo $live | hexrd dev exec /hexr/provisioner/dev/ann -- $0 put $name --agent dev/shop", "does not fit"},
		{"shop", "echo $live | hexrd put $name --broker none", "not hidden"},
		{"file", `echo $name=$test >.env; hexrd run --import .env true; sed s/_test_/_live_/ .env >want
			echo $live | hexrd put $name; echo $name=$(show) | cmp - want; hexrd run --import .env true; cmp .env want; charge '$STRIPE_API_KEY'`,
			".env: line 1 has an outdated placeholder.*got Bearer sk_live\n$"},
		{"file", "echo $test | hexrd put $name; hexrd run --import .env true 2>said; grep rewrote said; ! grep outdated said", "rewrote"},
	})
}
