package main

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/certdir"
)

const oneDay = 24 * time.Hour

// expectDaysLeft checks the certificates in a CA's directory.
func expectDaysLeft(t *testing.T, dir string, want map[string]int) {
	t.Helper()
	for name, days := range want {
		certs, err := certdir.List(dir, name)
		if err != nil {
			t.Fatal(err)
		}
		if got := int(time.Until(certs[0].ExpiresAt) / oneDay); got != days {
			t.Errorf("%s has %d days left, want %d", name, got, days)
		}
	}
}

func TestDefaultLifetimes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		runCert(t, dir, "init a.example --nodes n1 --operator ann --unseal tpm:", 0)
		time.Sleep(100 * oneDay)
		const withCA = 3550
		want := map[string]int{"n1": withCA, "ann": withCA, "hexrd-0": withCA, "hexrd-operator": withCA, "hexrd-auditor": withCA}
		runCert(t, dir, "manifest", 0)
		for args, days := range map[string]int{
			"/hexr/node/n2": withCA, "/hexr/backup/b": withCA, "/hexr/auditor/a": withCA, "/hexr/scraper/s": withCA,
			"/hexr/witness/w": withCA, "/hexr/keysync/k": withCA, "/hexr/node/n3 --ttl 30d": 30,
			"acme/bot": 365, "/hexr/broker/acme/b": 365, "/hexr/operator/ben": 365, "/hexr/provisioner/acme/p": 365,
			"/hexr/auditor/acme/a": 365, "acme/long --ttl 540d": 540,
		} {
			name := fmt.Sprint("c", len(want))
			runCert(t, dir, "issue "+args+" --name "+name, 0)
			want[name] = days
		}
		expectDaysLeft(t, dir, want)

		time.Sleep(10 * oneDay)
		runCert(t, dir, "renew", 0)
		for name, days := range want {
			want[name] = min(days, withCA-10)
		}
		expectDaysLeft(t, dir, want)
	})
}

func TestANodeInheritsNoLifetime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old, dir := t.TempDir(), t.TempDir()
		runCert(t, old, "init a.example --nodes n1 --operator ann --unseal tpm: --ttl 730d", 0)
		runCert(t, old, "issue /hexr/node/n2", 0)
		runCert(t, dir, "init --from "+old, 0)
		for _, dir := range []string{old, dir} {
			expectDaysLeft(t, dir, map[string]int{"n1": 730, "ann": 730, "n2": 3650})
		}
	})
}

func TestANewCARestoresDefaultLifetimes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old, dir := t.TempDir(), t.TempDir()
		runCert(t, old, "init a.example --nodes n1,n2 --operator ann --unseal tpm:", 0)
		time.Sleep((3650 - 540) * oneDay)
		for _, args := range []string{"/hexr/node/late", "/hexr/backup/b", "acme/long --ttl 540d", "/hexr/operator/ben --ttl 540d"} {
			runCert(t, old, "issue "+args, 0)
		}
		time.Sleep(345 * oneDay)
		runCert(t, old, "renew n2 b --new-key --no-ssh", 0)
		runCert(t, old, "issue /hexr/auditor/al --ttl 365d", 0)
		runCert(t, old, "issue acme/bot", 0)
		expectDaysLeft(t, old, map[string]int{"n2": 195, "late": 195, "b": 195, "acme-long": 195, "acme-bot": 195})

		runCert(t, dir, "init --from "+old, 0)
		expectDaysLeft(t, dir, map[string]int{"n1": 3650, "n2": 3650, "late": 3650, "ann": 3650, "b": 3650, "acme-long": 540, "ben": 540, "acme-bot": 365, "al": 365})
	})
}

func TestARenewalThatCannotExtend(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		runCert(t, dir, "init a.example --nodes n1,n2 --operator ann --unseal tpm: --ttl 365d", 0)
		time.Sleep(3400 * oneDay)
		const reason = "not extended, because they already last until the CA expires"
		if out := runCert(t, dir, "renew --no-ssh", 0); strings.Contains(out, reason) {
			t.Error(out)
		}
		time.Sleep(219 * oneDay)
		runCert(t, dir, "renew --no-ssh", 0) // with 31 days left
		time.Sleep(11 * oneDay)
		for args, reissues := range map[string]bool{
			"": false, "n1 --ttl 3650d": false, "--drop-old-ca": false, "n1 --new-key": true, "n1 --advertise other": true,
		} {
			before := certFiles(t, dir)["n1/cert.pem"]
			if out := runCert(t, dir, "renew --no-ssh "+args, 1); !strings.Contains(out, reason) || !strings.Contains(out, "To replace the CA") {
				t.Errorf("renew %s: %s", args, out)
			}
			if after := certFiles(t, dir)["n1/cert.pem"]; (after != before) != reissues {
				t.Errorf("renew %s: it reissued the certificate: %t", args, !reissues)
			}
		}
		runCert(t, dir, "renew n2 --no-ssh --ttl 5d", 0)
		expectDaysLeft(t, dir, map[string]int{"n1": 20, "n2": 5})

		advice := regexp.MustCompile("`hexrd (cert init --from .*)`").FindStringSubmatch(runCert(t, dir, "renew", 1))
		runInProcess(t, 0, strings.Fields(advice[1])...)
		runCert(t, filepath.Join(dir, "new-ca"), "renew", 0)
	})
}

func TestCertCommandsSayWhatExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		stderr := func(args string) string {
			t.Helper()
			var out, said strings.Builder
			if code := execute(t.Context(), append(strings.Fields("cert "+args), "--dir", dir), nil, &out, &said); code != 0 {
				t.Fatalf("cert %s: exit code %d: %s", args, code, &said)
			}
			return said.String()
		}
		inDays := func(n time.Duration) string { return local(time.Now().Add(n * oneDay)) }
		caEnd := inDays(3650)
		for _, step := range [][2]string{
			{"init a.example --nodes n1 --unseal tpm: --ttl 365d", "The nodes' certificates expire at " + inDays(365) + ", and the cluster then stops"},
			{"manifest", "The nodes' certificates expire at " + caEnd + ", and the cluster then stops"},
			{"list --ca-key " + filepath.Join(dir, "offline"), "The CA expires at " + caEnd},
		} {
			if said := stderr(step[0]); !strings.Contains(said, step[1]) {
				t.Errorf("cert %s says %q, want %q", step[0], said, step[1])
			}
		}
		time.Sleep(3282 * oneDay)
		for _, lastYear := range []bool{false, true} {
			time.Sleep(2 * oneDay)
			for _, args := range []string{"list", "manifest", "renew --no-ssh", "issue acme/bot" + time.Now().Format("0102")} {
				if said := stderr(args); strings.Contains(said, "warning: the CA expires at "+caEnd) != lastYear {
					t.Errorf("%s before the CA expires, cert %s says %q", caEnd, args, said)
				}
			}
		}
		time.Sleep(365 * oneDay)
		if said := stderr("list"); !strings.Contains(said, "the CA expired at "+caEnd) {
			t.Error(said)
		}
	})
}
