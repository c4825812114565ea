package presets

import (
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// Bypass is a call that misses the broker. presets.yaml explains the fields.
type Bypass struct {
	Call, Unless, Advice, Domain string
	EvenProxy                    bool `yaml:"even-proxy"`
	Sandbox                      bool // the client ignores HTTPS_PROXY but trusts the CA variables, so a sandbox fixes the call
	Outdated                     bool
}

// Affects reports whether one of the service's bypasses concerns a key with this binding.
func (s Service) Affects(by Bypass, b *hexrv1.Binding) bool {
	outdated := s.Lead && b.GetLead() == "" || b.GetService() == s.Name && len(b.GetTargets()) < len(s.Targets)
	return (outdated || !by.Outdated) && slices.ContainsFunc(b.GetTargets(), func(t *hexrv1.Target) bool {
		return s.Owns(t.GetHost()) || by.Domain != "" && strings.HasSuffix(t.GetHost(), "."+by.Domain)
	})
}
