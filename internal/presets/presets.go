// Package presets holds what hexrd knows about particular services. A vendor's quirk is an entry in presets.yaml.
package presets

import (
	"bytes"
	_ "embed" // for presets.yaml
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// Service is an entry of presets.yaml, which explains the fields. The zero value is an unknown service.
type Service struct {
	Name, Shared, Pages, Source         string
	Keys, Aliases, Domains, Unversioned []string
	Servers, Links                      []string
	Base                                struct {
		Variables []string
		Path      string
	}
	Targets, Hosted targets
	Git             bool
	Bypasses        []struct {
		Call, Unless, Advice string
		EvenProxy            bool `yaml:"even-proxy"`
	}
}

//go:embed presets.yaml
var file []byte

// All are the known services, sorted by name.
var All = load()

// load panics if the embedded file is malformed, which fails every test of this package.
func load() (all []Service) {
	decoder := yaml.NewDecoder(bytes.NewReader(file))
	decoder.KnownFields(true)
	if err := decoder.Decode(&all); err != nil {
		panic("presets.yaml: " + err.Error())
	}
	return all
}

type targets []*hexrv1.Target

func (ts *targets) UnmarshalYAML(decode func(any) error) error {
	var entries []struct {
		To, Header, Before, Basic, Query string
		Methods                          []string
	}
	err := decode(&entries)
	for _, e := range entries {
		host, _, _ := strings.Cut(e.To, "/")
		t := &hexrv1.Target{Host: host, Prefix: e.To[len(host):], Methods: e.Methods, Place: hexrv1.Place_BEARER, Before: e.Before}
		switch {
		case e.Header != "":
			t.Place, t.Name = hexrv1.Place_HEADER, e.Header
		case e.Basic != "":
			t.Place, t.Name = hexrv1.Place_BASIC, e.Basic
		case e.Query != "":
			t.Place, t.Name = hexrv1.Place_QUERY, e.Query
		}
		*ts = append(*ts, t)
	}
	return err
}

// Find returns the first service that matches.
func Find(match func(Service) bool) (Service, bool) {
	if i := slices.IndexFunc(All, match); i >= 0 {
		return All[i], true
	}
	return Service{}, false
}

// Of returns the service whose key a variable holds.
func Of(variable string) (Service, bool) {
	return Find(func(s Service) bool { return slices.Contains(s.Keys, variable) || slices.Contains(s.Aliases, variable) })
}

// PerCustomer reports whether the service has no public host, so that only a base URL can bind its key.
func (s Service) PerCustomer() bool { return len(s.Domains) > 0 }

// Binding binds a key to the public service.
func (s Service) Binding() *hexrv1.Binding {
	return &hexrv1.Binding{Service: s.Name, Targets: s.Targets}
}
