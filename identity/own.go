package identity

import (
	"crypto/x509"
	"errors"
	"time"

	"github.com/spiffe/go-spiffe/v2/svid/x509svid"
)

// ErrOwnBundle: this process would not accept itself.
var ErrOwnBundle = errors.New("the trust bundle does not verify this process's own SVID: are both of the same trust domain and CA?")

// CheckOwn verifies a source's SVID with the same source's bundle. If that fails, this process and its peers would refuse
// each other.
func CheckOwn(src Source) error {
	svid, err := src.GetX509SVID()
	if err != nil {
		return err
	}
	return checkOwn(svid, src)
}

func checkOwn(svid *x509svid.SVID, src Source) error {
	_, err := verify(svid.Certificates, src, Only(svid.ID.TrustDomain()), x509.ExtKeyUsageClientAuth)
	if errors.Is(err, ErrBadCertificate) {
		return ErrOwnBundle
	}
	return err
}

// Life is the time in which the SVID of a source is valid.
func Life(src Source) (notBefore, notAfter time.Time, err error) {
	svid, err := src.GetX509SVID()
	if err != nil {
		return notBefore, notAfter, err
	}
	return svid.Certificates[0].NotBefore, svid.Certificates[0].NotAfter, nil
}
