package broker

import (
	"slices"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/presets"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestPresets: a node takes each of them, and the documentation names them.
func TestPresets(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	s := &stage{Cluster: testcluster.Start(t, 1)}
	page := readPage(t, "broker.md")
	for _, p := range presets.Public {
		s.put(t, p.Name, realKey, p.Binding())
		if !strings.Contains(page, "`"+p.Name+"`") {
			t.Errorf("docs/broker.md doesn't name %s", p.Name)
		}
	}
}

func TestPresetFile(t *testing.T) {
	for i, e := range presets.All {
		if e.Source == "" || len(e.Keys) == 0 || i > 0 && presets.All[i-1].Name >= e.Name {
			t.Errorf("%s has no source, has no key variable, or is out of order", e.Name)
		}
		for _, variable := range slices.Concat(e.Keys, e.Aliases) {
			if p, _ := presets.Of(variable); p.Name != e.Name {
				t.Errorf("%s is listed for %s, but selects %q", variable, e.Name, p.Name)
			}
		}
	}
}
