package issuetime

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"testing"
	"time"
)

var notBefore = time.Date(2026, 11, 1, 12, 0, 0, 0, time.UTC)

func TestOf(t *testing.T) {
	const backdated = MaxBackdate + 999*time.Millisecond
	for stated, want := range map[time.Duration]time.Duration{backdated: backdated, -time.Hour: -time.Hour, time.Hour: 0} {
		if got := Of(&x509.Certificate{NotBefore: notBefore, Subject: Subject(notBefore.Add(stated))}).Sub(notBefore); got != want {
			t.Errorf("%v after NotBefore counts as %v", stated, got)
		}
	}
}

func FuzzOf(f *testing.F) {
	f.Add("issued 2036-11-01T12:00:00.000Z")
	f.Add("platform")
	f.Fuzz(func(t *testing.T, unit string) {
		if got := Of(&x509.Certificate{NotBefore: notBefore, Subject: pkix.Name{OrganizationalUnit: []string{unit}}}); got.After(Latest(notBefore)) {
			t.Errorf("a subject moved the time to %v", got)
		}
	})
}
