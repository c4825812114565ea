package importer

import (
	"path/filepath"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/dotenv"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// CopiesNote returns one line that names the plan's secrets which env copies into others of them, or "".
func (p *Plan) CopiesNote(env *dotenv.Env) string {
	isStored := func(name string) bool {
		e := p.find(p.cfg.Prefix + name)
		return e != nil && e.Skipped == "" && !e.unfilled && !e.hasPlaceholder
	}
	isSecret := func(name string) bool {
		if !isStored(name) {
			return false
		}
		e := p.find(p.cfg.Prefix + name)
		return e.binding != nil || visibility.Judge(p.Variable(e)).Kind != visibility.Plain
	}
	return env.CopiesNote(isStored, isSecret)
}

// sayMissedOverrides warns of the stored variables that an earlier import has built from a value which this one changes. Only the
// earlier files show that, so it needs them to be still in the project.
func (p planner) sayMissedOverrides() {
	var earlier dotenv.Env
	for _, file := range p.Before.Files {
		if text, _ := textfile.ReadRegular(filepath.Join(p.Before.Path(), file)); !p.isImported(file) { // it may be gone
			_ = earlier.Parse(file, text) // its own import reports mistakes
		}
	}
	isStored := func(v dotenv.Variable) bool {
		return p.kept.Plain[v.Name] == v.Value || p.kept.All[v.Name].GetBinding() != nil
	}
	for _, warning := range earlier.MissedOverrides(p.env, isStored) {
		p.say("%s", warning)
	}
}
