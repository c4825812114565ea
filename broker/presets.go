package broker

import (
	"slices"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/presets"
)

// Preset is a well-known service: where its key may go, and which variables its programs read.
type Preset struct {
	Name    string
	KeyVars []string
	// BaseVars have the base URL: that of the first target with BasePath behind the host. None: its
	// programs read no such variable, and need `hexrd run --proxy`.
	BaseVars []string
	BasePath string
	Targets  []*hexrv1.Target
	// Aliases are other names under which people keep the key. PresetOf recognizes them, but Variables does not set them.
	Aliases []string
}

// Presets are all well-known services, sorted by name.
var Presets = publicServices()

func publicServices() (public []Preset) {
	for _, s := range presets.All {
		if !s.PerCustomer() && s.User == "" {
			public = append(public, Preset{Name: s.Name, KeyVars: s.Keys, Aliases: s.Aliases, BaseVars: s.Base.Variables, BasePath: s.Base.Path, Targets: s.Targets})
		}
	}
	return public
}

// FindPreset returns the preset of a name.
func FindPreset(name string) (Preset, bool) {
	i := slices.IndexFunc(Presets, func(p Preset) bool { return p.Name == name })
	if i < 0 {
		return Preset{}, false
	}
	return Presets[i], true
}

// PresetOf returns the preset whose key a variable holds.
func PresetOf(variable string) (Preset, bool) {
	i := slices.IndexFunc(Presets, func(p Preset) bool {
		return slices.Contains(p.KeyVars, variable) || slices.Contains(p.Aliases, variable)
	})
	if i < 0 {
		return Preset{}, false
	}
	return Presets[i], true
}

// Binding is what a put says for the service.
func (p Preset) Binding() *hexrv1.Binding {
	return &hexrv1.Binding{Service: p.Name, Targets: p.Targets}
}

// Variables are those of a program that has the secret at path, and a front at a base URL.
func (p Preset) Variables(base, path string) map[string]string {
	vars := map[string]string{}
	for _, name := range p.KeyVars {
		vars[name] = Placeholder(path)
	}
	for _, name := range p.BaseVars {
		vars[name] = base + "/" + p.Targets[0].GetHost() + p.BasePath
	}
	return vars
}
