package importer

import (
	"context"
	"slices"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/dotenv"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/receipts"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/notice"
)

// checkOuter keeps one project's file from replacing the values of another, whose agent the import only inherited.
func (p *Plan) checkOuter(ctx context.Context, c *client.Client, found survey) error {
	var replaced []string
	for _, e := range p.Pending() {
		if !p.cfg.Outer.Accepts(e.At.File) && p.changesValue(ctx, c, e, found.all[e.Path]) {
			replaced = append(replaced, e.Path)
		}
	}
	if len(replaced) == 0 {
		return nil
	}
	return exit.Usagef("this import would replace %s of %s, the agent of the outer `hexrd run`. Import once outside the outer run, "+
		"and inside it use `hexrd run --as %s` without an import", notice.ShortList(replaced), p.cfg.Outer.Agent, p.cfg.Outer.Fresh)
}

// changesValue reports whether an entry may differ from the first of the stored secrets that has a value. Without one, the
// entry would override a setting that the project keeps in a rewritten file.
func (p *Plan) changesValue(ctx context.Context, c *client.Client, e *Entry, stored []*hexrv1.SecretInfo) bool {
	i := slices.IndexFunc(stored, func(s *hexrv1.SecretInfo) bool { return isLive(s) && !s.GetOnlyBinding() })
	if i < 0 {
		return slices.ContainsFunc(p.cfg.Outer.Rewritten(), func(file string) bool {
			env, err := dotenv.Read(file)
			return err == nil && env.Get(e.Path) != "" && env.Get(e.Path) != string(e.Value)
		})
	}
	return !e.sameValue && !receipts.Has(p.cfg.DevDir, stored[i], e.Value) && !holds(ctx, c, stored[i], e.Value)
}
