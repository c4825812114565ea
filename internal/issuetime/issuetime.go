// Package issuetime records in a certificate when it was issued. NotBefore can't say that: CAs backdate it for slow clocks, so a
// replacement would seem older than the revocation that preceded it.
package issuetime

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"time"
)

const (
	// Layout formats an issue time without loss.
	Layout = "2006-01-02T15:04:05.000Z07:00"
	// MaxBackdate is the most that NotBefore may be backdated.
	MaxBackdate = 5 * time.Minute
	// WarningPeriod is how long before its expiry a long-lived certificate gets warnings.
	WarningPeriod = 30 * 24 * time.Hour
	// Organization marks the certificates of `hexrd cert` and of logins.
	Organization = "hexrd"
	// CAName is the common name of the CAs that `hexrd cert init` makes.
	CAName = "hexrd CA"

	unitLayout = "issued " + Layout
)

// Subject returns the subject of a certificate that was issued at t.
func Subject(t time.Time) pkix.Name {
	return pkix.Name{Organization: []string{Organization}, OrganizationalUnit: []string{t.UTC().Format(unitLayout)}}
}

// Of returns the time in a certificate's subject, or else its NotBefore, which errs on the side of revoking it. It ignores a time
// that backdating can't explain, because some CAs let the requester choose the subject.
func Of(cert *x509.Certificate) time.Time {
	for _, unit := range cert.Subject.OrganizationalUnit {
		if t, err := time.Parse(unitLayout, unit); err == nil && t.Before(Latest(cert.NotBefore)) {
			return t
		}
	}
	return cert.NotBefore
}

// Latest returns an upper bound for the issue time of a certificate. NotBefore has whole seconds.
func Latest(notBefore time.Time) time.Time { return notBefore.Add(MaxBackdate + time.Second) }

// RenewBy returns when a quarter of a certificate's life is left, or 30 days if that is less. SPIRE renews at half of it.
func RenewBy(begin, end time.Time) time.Time { return end.Add(-min(end.Sub(begin)/4, WarningPeriod)) }

// ReplaceCABy returns when the warnings of a CA's expiry start. They start a year ahead, because a new CA must reach every host.
func ReplaceCABy(end time.Time) time.Time { return end.Add(-365 * 24 * time.Hour) }
