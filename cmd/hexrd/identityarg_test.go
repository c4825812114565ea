package main

import "testing"

func TestIdentitySpellings(t *testing.T) {
	t.Parallel()
	const td = "spiffe://a.example"
	for given, want := range map[string]string{
		"acme/bot":               "agent/acme/bot",
		"agent/acme/bot":         "agent/acme/bot",
		"/agent/acme/bot":        "agent/acme/bot",
		"agent/acme":             "agent/acme",
		"acme/bot/writer":        td + "/agent/acme/bot/writer",
		"agent/acme/bot/writer":  td + "/agent/acme/bot/writer",
		"/agent/acme/bot/writer": td + "/agent/acme/bot/writer",
		"/hexr/operator/ann":     td + "/hexr/operator/ann",
		"/vm/one":                td + "/vm/one",
		"spiffe://b.example/vm":  "spiffe://b.example/vm",
		"hexr/operator/ann":      "hexr/operator/ann",
		"ann":                    "ann",
		"a/b/c/d":                "a/b/c/d",
	} {
		if got, err := knownDomain("a.example").subject(given); got != want || err != nil {
			t.Errorf("%s: %q, %v", given, got, err)
		}
	}
}
