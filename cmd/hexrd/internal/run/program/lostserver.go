package program

import (
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/importer"
)

// findOutdated returns the keys that have changed in the files of Config.Project, with the stored URLs that those files have lost.
// hexrd sets neither. Setting both would not do, since a loader that overrides would send the new key to the old server.
func (a *Access) findOutdated() (names []string) {
	if !a.inDev() {
		return nil
	}
	project := a.cfg.Project
	stored := calls.Stored{Agent: a.roles[0].id, All: a.roles[0].secrets.all, Plain: a.plain.Vars}
	for _, key := range (Rewritten{Project: project.Path(), Files: project.Rewritten}).parse().Variables() {
		lost := importer.LostServers(key, stored, project, a.cfg.Caller.DevDir)
		pair := append([]string{key.Name}, lost...)
		if len(lost) == 0 || slices.ContainsFunc(pair, a.isNamed) {
			continue
		}
		a.Say("warning: %s: %s has changed, and the file lacks the stored %s, so hexrd sets neither. "+
			"Set %[3]s in the file to the key's server, and import it", key.At, key.Name, strings.Join(lost, " and "))
		names = append(names, pair...)
	}
	return names
}
