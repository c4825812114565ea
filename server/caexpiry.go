package server

import (
	"crypto/x509"
	"slices"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/hexrdev/hexrd/identity"
	"github.com/hexrdev/hexrd/internal/issuetime"
)

// caExpiry returns the expiry of the CA that signed this node's certificate, or nil unless `hexrd cert` made that CA. Other CAs
// may rotate by themselves, and SPIRE's last only a day. An old CA that is still in the bundle does not count.
func caExpiry(source identity.Source) *timestamppb.Timestamp {
	svid, err := source.GetX509SVID()
	if err != nil {
		return nil
	}
	bundle, err := source.GetX509BundleForTrustDomain(svid.ID.TrustDomain())
	if err != nil {
		return nil
	}
	authorities := bundle.X509Authorities()
	at := slices.IndexFunc(authorities, func(ca *x509.Certificate) bool {
		return ca.Subject.CommonName == issuetime.CAName && svid.Certificates[0].CheckSignatureFrom(ca) == nil
	})
	if at < 0 {
		return nil
	}
	return timestamppb.New(authorities[at].NotAfter)
}
