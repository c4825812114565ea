package loginkey

import (
	"crypto"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"net/url"
	"slices"
	"time"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/issuetime"
)

// backdate lets a client whose clock is behind accept its new certificate.
const backdate = time.Minute

// Certificate signs an X.509-SVID for a client's key, and returns it in DER.
func (k Key) Certificate(s SVID, holder crypto.PublicKey) ([]byte, error) {
	id, err := url.Parse(s.ID)
	if err != nil {
		return nil, ErrInvalid // the parser's error would quote the ID
	}
	leaf := &x509.Certificate{
		Subject: issuetime.Subject(s.IssuedAt), URIs: []*url.URL{id}, NotBefore: time.Now().Add(-backdate), NotAfter: s.Expires,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}, BasicConstraintsValid: true,
	}
	return x509.CreateCertificate(rand.Reader, leaf, &x509.Certificate{Subject: pkix.Name{CommonName: nameOf(s.Signers)}}, holder, k.private)
}

// VerifyCertificate verifies what Certificate signed. It accepts only the IDs of the issuer that the certificate depends on, so
// a login key can't make a node, or any other identity in hexrd's own forms.
func VerifyCertificate(st *fsm.State, leaf *x509.Certificate) (SVID, error) {
	if len(leaf.URIs) != 1 {
		return SVID{}, ErrOtherSigner
	}
	signers, key, err := resolve(st, leaf.Issuer.CommonName)
	if err != nil {
		return SVID{}, err
	}
	id, signer := leaf.URIs[0].String(), &x509.Certificate{PublicKey: key}
	if !slices.Equal(signers[1:], []uint64{st.OIDCIssuerOf(id).GetNumber()}) || !time.Now().Before(leaf.NotAfter) ||
		signer.CheckSignature(x509.ECDSAWithSHA256, leaf.RawTBSCertificate, leaf.Signature) != nil {
		return SVID{}, ErrInvalid
	}
	return SVID{id, leaf.NotAfter, signers, issuetime.Of(leaf)}, nil
}
