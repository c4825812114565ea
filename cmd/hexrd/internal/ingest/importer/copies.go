package importer

import (
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/dotenv"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
)

// CopiesNote returns one line that names the plan's secrets which env copies into others of them, or "".
func (p *Plan) CopiesNote(env *dotenv.Env) string {
	isStored := func(name string) bool {
		e := p.find(p.cfg.Prefix + name)
		return e != nil && e.Skipped == "" && !e.unfilled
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
