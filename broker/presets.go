package broker

import (
	"bytes"
	_ "embed" // for presets.yaml
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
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

//go:embed presets.yaml
var presetFile []byte

// Presets are all well-known services, sorted by name.
var Presets = loadPresets()

// presetEntry is a service in presets.yaml, which explains the fields.
type presetEntry struct {
	Name          string
	Keys, Aliases []string
	Base          struct {
		Variables []string
		Path      string
	}
	Targets []targetEntry
	Source  string
}

type targetEntry struct {
	To                           string
	Methods                      []string
	Header, Before, Basic, Query string
}

// loadPresets panics if the embedded file is malformed, which fails every test of this package.
func loadPresets() (presets []Preset) {
	var entries []presetEntry
	file := yaml.NewDecoder(bytes.NewReader(presetFile))
	file.KnownFields(true)
	if err := file.Decode(&entries); err != nil {
		panic("presets.yaml: " + err.Error())
	}
	for _, e := range entries {
		p := Preset{Name: e.Name, KeyVars: e.Keys, Aliases: e.Aliases, BaseVars: e.Base.Variables, BasePath: e.Base.Path}
		for _, t := range e.Targets {
			p.Targets = append(p.Targets, t.target())
		}
		presets = append(presets, p)
	}
	return presets
}

func (e targetEntry) target() *hexrv1.Target {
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
	return t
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
