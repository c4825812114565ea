package main

import (
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm"
)

// keySyncSilence is longer than the hour after which a running key sync confirms unchanged keys.
const keySyncSilence = 75 * time.Minute

// issuerProblems names the issuers whose logins fail, or will. The console polls, so it does not make the audited call for them.
func issuerProblems(issuers []*hexrv1.OIDCIssuer) (found []string) {
	const remedy = ": start `hexrd oidc sync`, or read its log"
	for _, issuer := range issuers {
		for _, set := range issuer.GetKeySets() {
			name := "the issuer " + issuer.GetName() + " (" + set.GetUrl() + ")"
			switch confirmed := set.GetConfirmedAt().AsTime(); {
			case issuer.GetStaticKeys():
			case set.GetConfirmedAt() == nil:
				found = append(found, name+" has no keys yet, so its logins fail"+remedy)
			case time.Since(confirmed) > fsm.OIDCKeyLifetime:
				found = append(found, "the keys of "+name+" have expired, so its logins fail"+remedy)
			case time.Since(confirmed) > keySyncSilence:
				found = append(found, "key sync has stopped for "+name+", so its logins will fail by "+local(confirmed.Add(fsm.OIDCKeyLifetime))+remedy)
			}
		}
	}
	return found
}
