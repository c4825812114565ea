package install

import (
	"crypto/x509"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"time"

	"github.com/spiffe/go-spiffe/v2/bundle/x509bundle"
	"github.com/spiffe/go-spiffe/v2/svid/x509svid"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/certdir"
	"github.com/hexrdev/hexrd/internal/certpem"
	"github.com/hexrdev/hexrd/internal/issuetime"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// replacedDir is closed to all but root, so that a service can neither read its earlier credentials nor redirect their copy.
const replacedDir = "/etc/hexrd.replaced"

// installAnyway names its command, because `hexrd cert renew` shows these refusals too.
const installAnyway = "To install it anyway, run `hexrd install DIR [--ssh HOST] --replace`"

// checkSuccessor fails unless an identity and its bundle follow the installed ones, as after a renewal or one step of a change of CA.
// Each bundle must verify the other's certificate, because the peers may have either. An expired bundle has no peers left, and is exempt.
func checkSuccessor(installed string, svid *x509svid.SVID, bundle *x509bundle.Bundle) error {
	read := func(name string) []byte {
		data, _ := textfile.ReadRegular(filepath.Join(installed, name))
		return data
	}
	old, badPair := certpem.SVID(read(certdir.CertFile), read(certdir.KeyFile))
	oldBundle, badBundle := x509bundle.Parse(svid.ID.TrustDomain(), read(certdir.BundleFile))
	if badPair != nil || badBundle != nil { // there is no working identity to protect
		return nil
	}
	lastValid := slices.MinFunc([]time.Time{time.Now(), old.Certificates[0].NotAfter}, time.Time.Compare)
	_, _, forward := x509svid.Verify(svid.Certificates, oldBundle)
	_, _, backward := x509svid.Verify(old.Certificates, bundle, x509svid.WithTime(lastValid))
	peersRefuse := forward != nil && !allExpired(oldBundle)
	switch issued, oldIssued := issuetime.Of(svid.Certificates[0]), issuetime.Of(old.Certificates[0]); {
	case peersRefuse || backward != nil:
		return fmt.Errorf("this certificate comes from another CA than the one in %s, so the cluster may refuse it. "+
			"To change the CA, follow the steps in `hexrd cert init --help`. %s", installed, installAnyway)
	case issued.Before(oldIssued):
		return fmt.Errorf("this certificate (%s) is older than the one in %s (%s), and may be revoked. %s",
			issued.Format(issuetime.Layout), installed, oldIssued.Format(issuetime.Layout), installAnyway)
	}
	return nil
}

func allExpired(bundle *x509bundle.Bundle) bool {
	return !slices.ContainsFunc(bundle.X509Authorities(), func(ca *x509.Certificate) bool { return time.Now().Before(ca.NotAfter) })
}

// keepReplaced copies the installed files that will change, together with the identity, so that installing the copy undoes the change.
// The copy's directory has the same owner, whose rights then limit that installation.
func (p *plan) keepReplaced(owner, dir string) {
	var kept []string
	for name, data := range p.src.files {
		if name = path.Join(dir, name); p.exists(name) && !p.has(name, data) {
			kept = append(kept, name)
		}
	}
	if len(kept) == 0 {
		return
	}
	for _, name := range []string{certdir.BundleFile, certdir.CertFile, certdir.KeyFile} {
		if name = path.Join(dir, name); p.exists(name) {
			kept = append(kept, name)
		}
	}
	slices.Sort(kept)
	to := path.Join(replacedDir, owner+"-"+time.Now().UTC().Format("20060102T150405.000Z"))
	p.steps = append(p.steps, privateDir("root", replacedDir), privateDir(owner, to),
		command(slices.Concat([]string{"cp", "-a"}, slices.Compact(kept), []string{to})...), command("sync", "-f", to))
}
