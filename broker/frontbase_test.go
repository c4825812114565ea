package broker

import (
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/front"
)

func TestBaseURLOpensOneService(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	for _, path := range []string{"a", "b"} { // two services at one gateway
		s.put(t, path, otherKey, &hexrv1.Binding{Targets: []*hexrv1.Target{bearer("api.other.com", "")}})
	}
	address := s.startFront(t, agentPath, front.Config{Key: "KEY", BaseURLs: []front.BaseURL{
		{Key: "OPENAI", Host: "api.openai.com"},
		{Key: "A", Host: "api.other.com", Secrets: []string{"a"}},
		{Key: "B", Host: "api.other.com:443", Secrets: []string{"b"}},
	}})
	for path, reason := range map[string]string{
		"/OPENAI/api.openai.com/v1/x?" + placeholder:       "",
		"/OPENAI/" + placeholder + "/api.openai.com/v1/x":  "",
		"/OPENAI/api.other.com/?hexr~a":                    "OTHER_SERVICE",
		"/OPENAI/hexr~a/api.other.com/":                    "OTHER_SERVICE",
		"/OPENAI/api.openai.com:8443/v1/x?" + placeholder:  "OTHER_SERVICE",
		"/OPENAI/api.openai.com/../api.other.com/x?hexr~a": "UNBOUND",
		"/A/api.other.com/?hexr~a":                         "",
		"/B/API.other.com/?hexr~b":                         "",
		"/A/api.other.com/?hexr~api-keys~other":            "",
		"/A/api.other.com/?hexr~b":                         "OTHER_SERVICE",
		"/A/api.other.com/?hexr~b~~role":                   "OTHER_SERVICE",
		"/A/hexr~b/api.other.com/":                         "OTHER_SERVICE",
		"//api.other.com/?hexr~a":                          "WRONG_KEY",
	} {
		if got := send(t, bare(t, address+path)); reason == "" {
			s.served(t, path, got)
		} else {
			s.refused(t, path, got, reason)
		}
	}
}
