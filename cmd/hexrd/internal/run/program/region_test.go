package program

import (
	"io"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/envfiles"
	"github.com/hexrdev/hexrd/internal/presets"
)

// TestEveryRegionOfEveryPreset names each region in each server variable of the shell. A sandbox inherits no such variable, so the
// run must set it, and must refuse a key that lacks the region.
func TestEveryRegionOfEveryPreset(t *testing.T) {
	for _, service := range presets.All {
		for _, target := range service.Targets {
			base := service.RegionalURL(target.GetHost())
			if service.RegionOf(base) == "" {
				continue
			}
			for _, variable := range service.ServerVariables() {
				key := &hexrv1.SecretInfo{Path: "key", Binding: service.Binding()}
				a := newTestFront(t, map[string]string{}, io.Discard).Access
				a.cfg.Shell, a.cfg.Dotenv = environ.List{variable + "=" + base}, &envfiles.Files{}
				a.roles = roles{{secrets: agentSecrets{brokered: []*hexrv1.SecretInfo{key}}}}
				if err := a.keepRegions(t.Context(), nil); err != nil || a.checkRegions() != nil {
					t.Fatalf("%s=%s is refused", variable, base)
				}
				for _, name := range append([]string{variable}, service.Base.Variables...) {
					if a.plain.Vars[name] != base {
						t.Errorf("with %s=%s, the program gets %s=%s", variable, base, name, a.plain.Vars[name])
					}
				}
				if key.Binding.Targets = service.Targets[:1]; a.checkRegions() == nil {
					t.Errorf("%s=%s is accepted for a key that is not bound there", variable, base)
				}
			}
		}
	}
}
