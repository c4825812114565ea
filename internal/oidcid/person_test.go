package oidcid

import "testing"

// FuzzPerson: no claim's value can change the rest of an ID, and no sub has the name of an email address.
func FuzzPerson(f *testing.F) {
	for _, seed := range []string{"ann@acme.com", "ann_40acme.com", "..", "a/operator", "%2f", "auth0|1", "\xff", "spiffe://td/oidc/sso/sub/_61/auditor/.."} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if p, class, ok := ParsePerson(text); ok && p.ID(class) != text {
			t.Errorf("%q is a second ID for %v", text, p)
		}
		want := Person{"td", "sso", "sub", text}
		if got, class, ok := ParsePerson(want.ID("auditor/acme")); text != "" && (!ok || got != want || class != "auditor/acme") {
			t.Errorf("%v became %v, %q", want, got, class)
		}
		if address, _ := Email(want.String()); address != "" {
			t.Errorf("%v is also an email address", want)
		}
	})
}
