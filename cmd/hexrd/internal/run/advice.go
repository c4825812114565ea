package run

import (
	"os"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/program"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/sourcecode"
	"github.com/hexrdev/hexrd/internal/presets"
)

var composeFiles = []string{"compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml"}

// adviseOnFiles warns of .env files that disagree with the cluster, or that a container would get instead of hexrd's variables.
func (r *run) adviseOnFiles(access *program.Access, env program.Env) {
	access.OfferImport(env, r.leftovers())
	if rewritten := r.rewritten(); len(rewritten.Files) > 0 {
		access.CheckRewritten(env, rewritten)
	} else if r.who.DevDir != "" && len(access.Brokered()) > 0 && r.usesContainers() {
		access.Say("warning: containers cannot use this run's hidden keys, and `env_file: .env` gives them the real ones. " +
			"For Compose, keep the file in the project, import it with --rewrite, and run `hexrd project compose`")
	}
}

func (r *run) usesContainers() bool {
	exists := func(file string) bool {
		_, err := os.Stat(file)
		return err == nil
	}
	name := program.Name(r.Command)
	return name == "docker" || name == "docker-compose" || len(r.Imports) > 0 && slices.ContainsFunc(composeFiles, exists)
}

// adviseOnImport names the calls that would miss the broker. Ordinary starts report only the failures that happen.
func (r *run) adviseOnImport(access *program.Access, env program.Env) {
	hasIdentity := len(r.Only) == 0
	for _, line := range append(presetNotes(access.Brokered(), r.proxy.Proxies()), sourcecode.MCPServers(r.Command, env.Vars, hasIdentity)...) {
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
