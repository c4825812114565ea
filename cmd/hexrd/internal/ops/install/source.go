package install

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/spiffe/go-spiffe/v2/bundle/x509bundle"
	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"github.com/spiffe/go-spiffe/v2/svid/x509svid"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/certdir"
	"github.com/hexrdev/hexrd/internal/certpem"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// source is the directory to install.
type source struct {
	dir string
	id  spiffeid.ID
	contents
}

func readSource(dir string) (s source, err error) {
	s.dir = dir
	if s.contents, err = readFiles(dir); err != nil {
		return s, err
	}
	delete(s.files, certdir.RecordFile)
	if s.id, err = idIn(dir); err != nil {
		return s, fmt.Errorf("%w: name the directory of one node or service, as `hexrd cert` wrote it", err)
	}
	if _, err := os.Lstat(filepath.Join(dir, certdir.CAKeyFile)); err == nil {
		return s, fmt.Errorf("%s contains %s, which does not belong on this machine: remove it", dir, certdir.CAKeyFile)
	}
	return s, nil
}

// idIn returns whose certificate a directory has.
func idIn(dir string) (spiffeid.ID, error) {
	certs, err := certdir.List(dir, ".")
	if err != nil {
		return spiffeid.ID{}, err
	}
	return spiffeid.FromString(certs[0].ID)
}

// checkAgainst fails unless the identity works once its files have replaced those in a directory. A renewal may come without a key.
func (s source) checkAgainst(installed string, replace bool) error {
	if info, _ := os.Stat(installed); len(s.unread) > 0 && !os.SameFile(info, s.info) { // in place, such files just stay
		return s.unread[slices.Sorted(maps.Keys(s.unread))[0]]
	}
	if _, err := idIn(installed); errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w: run this as root", err)
	}
	content := func(name string) []byte {
		data, given := s.files[name]
		if !given {
			data, _ = textfile.ReadRegular(filepath.Join(installed, name))
		}
		return data
	}
	svid, err := certpem.SVID(content(certdir.CertFile), content(certdir.KeyFile))
	if err != nil {
		return fmt.Errorf("%s: %w. `hexrd cert renew --new-key NAME` writes a new pair", s.dir, err)
	}
	bundle, err := x509bundle.Parse(svid.ID.TrustDomain(), content(certdir.BundleFile))
	if err == nil {
		_, _, err = x509svid.Verify(svid.Certificates, bundle)
	}
	if err != nil {
		return fmt.Errorf("%s does not verify the certificate in %s: %w", certdir.BundleFile, s.dir, err)
	}
	if replace {
		return nil
	}
	return checkSuccessor(installed, svid, bundle)
}
