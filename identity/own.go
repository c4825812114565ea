package identity

import (
	"crypto/x509"
	"errors"
	"time"

	"github.com/spiffe/go-spiffe/v2/svid/x509svid"

	"github.com/hexrdev/hexrd/internal/certpem"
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
	if err := certpem.CheckUsage(svid.Certificates[0], x509.ExtKeyUsageClientAuth); err != nil {
		return err
	}
	_, err := verifyOwn(svid, src)
	if errors.Is(err, ErrBadCertificate) {
		return ErrOwnBundle
	}
	return err
}

func verifyOwn(svid *x509svid.SVID, src Source) (Peer, error) {
	return verify(svid.Certificates, src, Only(svid.ID.TrustDomain()), x509.ExtKeyUsageClientAuth)
}

// Life is the time in which peers accept the SVID of a source. It ends early if a CA above the SVID expires first. Once that CA has
// expired, the end is now.
func Life(src Source) (notBefore, notAfter time.Time, err error) {
	svid, err := src.GetX509SVID()
	if err != nil {
		return notBefore, notAfter, err
	}
	leaf := svid.Certificates[0]
	own, err := verifyOwn(svid, src)
	switch now := time.Now(); {
	case err == nil:
		return leaf.NotBefore, own.NotAfter, nil
	case errors.Is(err, ErrExpired) && now.After(leaf.NotBefore) && now.Before(leaf.NotAfter):
		return leaf.NotBefore, now, nil
	}
	return leaf.NotBefore, leaf.NotAfter, nil
}
