package broker

import (
	"net/http"
	"strings"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

const firstLead, secondLead = "0123456789abcdef0123456789abcdef", "fedcba9876543210fedcba9876543210"

func TestStalePlaceholderIsRefused(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	calls := func(placeholder string) map[string]*http.Request {
		base := s.base + "/api.other.com"
		inHeader, inBasic := bare(t, base+"/v1"), bare(t, base+"/v1")
		inHeader.Header.Set("Authorization", "Bearer "+placeholder)
		inBasic.SetBasicAuth("u", placeholder)
		return map[string]*http.Request{
			"header": inHeader, "Basic": inBasic, "path": bare(t, base+"/file/bot"+placeholder+"/1"),
			"query": bare(t, base+"/v1?k="+strings.Replace(placeholder, "~", "%7E", 1)),
		}
	}
	works := func(placeholder string) {
		t.Helper()
		for place, r := range calls(placeholder) {
			s.served(t, placeholder+" in "+place, send(t, r))
		}
	}
	targets := []*hexrv1.Target{inSegment("/file", "bot"), bearer("api.other.com", "/v1")}

	s.put(t, "KEY", otherKey, &hexrv1.Binding{Lead: "sk-" + firstLead, Targets: targets})
	works("sk-" + firstLead + "hexr~KEY")
	s.put(t, "KEY", realKey, nil) // a rotation inherits the binding
	works("sk-" + firstLead + "hexr~KEY")

	s.put(t, "KEY", otherKey, &hexrv1.Binding{Lead: "sk-" + secondLead, Targets: targets})
	for place, r := range calls("sk-" + firstLead + "hexr~KEY") {
		got := send(t, r)
		if s.refused(t, place, got, "STALE_PLACEHOLDER"); strings.Contains(got.body, secondLead) {
			t.Errorf("%s: the refusal reveals the lead", place)
		}
	}
	works("other-prefix-" + secondLead + "hexr~KEY")
	works("sk-hexr~KEY")

	s.put(t, "KEY", otherKey, &hexrv1.Binding{Targets: targets}) // a container's front makes up a lead for such a key
	works(firstLead + "hexr~KEY")
}
