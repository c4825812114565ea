package run

import (
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/program"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/sourcecode"
	"github.com/hexrdev/hexrd/internal/presets"
)

// adviseOnImport names the calls that would miss the broker. Ordinary starts report only the failures that happen.
func (r *run) adviseOnImport(access *program.Access, env program.Env) {
	hasIdentity := len(r.Only) == 0
	for _, line := range append(presetNotes(access.Brokered(), r.proxy), sourcecode.MCPServers(r.Command, env.Vars, hasIdentity)...) {
		access.Say("%s", line)
	}
}

func presetNotes(hidden []*hexrv1.SecretInfo, proxy bool) (notes []string) {
	var missed []string
	for _, service := range presets.All {
		i := slices.IndexFunc(hidden, func(s *hexrv1.SecretInfo) bool { return s.GetBinding().GetService() == service.Name })
		if i < 0 {
			continue
		}
		if service.Note != "" {
			notes = append(notes, "note: "+strings.ReplaceAll(service.Note, "{}", hidden[i].GetPath()))
		}
		missed = append(missed, service.Base.MissedBy...)
	}
	if !proxy && len(missed) > 0 {
		notes = append(notes, "note: you need --proxy if you use "+strings.Join(missed, " or "))
	}
	return notes
}
