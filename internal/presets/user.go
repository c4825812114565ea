package presets

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// WithUser returns the service with the user name that its variable User holds.
func (s Service) WithUser(getenv func(string) string) Service {
	s.Targets = s.SetUser(s.Binding(), getenv).GetTargets()
	return s
}

// SetUser returns a binding with the user name that the service's variable User holds, or b if there is none.
func (s Service) SetUser(b *hexrv1.Binding, getenv func(string) string) *hexrv1.Binding {
	if s.User == "" || getenv(s.User) == "" {
		return b
	}
	b = proto.CloneOf(b)
	for _, t := range b.GetTargets() {
		if t.GetPlace() == hexrv1.Place_BASIC {
			t.Name = getenv(s.User)
		}
	}
	return b
}

// checkUser returns an error if the first source that names a user disagrees with a binding.
func (s Service) checkUser(b *hexrv1.Binding, sources []func(string) string) error {
	for _, getenv := range sources {
		if !proto.Equal(b, s.SetUser(b, getenv)) {
			return fmt.Errorf("is bound with another %s. Import both from one file with `hexrd run --import`", s.User)
		}
		if getenv(s.User) != "" {
			break
		}
	}
	return nil
}
