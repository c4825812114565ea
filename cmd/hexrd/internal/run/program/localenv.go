package program

import (
	"cmp"
	"errors"
	"path/filepath"
	"slices"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/dotenv"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/notice"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// OfferImport compares a .env file here with what the program gets. It can't know which side is right. Without such a
// file it warns of an agent that has no secrets: the user may have imported them for another one.
func (a *Access) OfferImport(env Env, imported []string) {
	if len(a.cfg.Only) > 0 || !a.inDev() || slices.ContainsFunc(imported, func(path string) bool { return filepath.Clean(path) == ".env" }) {
		return
	}
	variables, secrets := localVariables(a.Log), a.roles[0].secrets
	agent := a.roles[0].id.Tenant + "/" + a.roles[0].id.Agent
	importFor := "`hexrd run --as " + agent + " --import FILE -- true`" // without --as, `true` would be the directory's agent
	if len(variables) == 0 && !slices.ContainsFunc(a.roles, func(r *role) bool { return len(r.secrets.all) > 0 }) {
		a.Say("this agent has no secrets yet. If you imported them in another directory, `hexrd project list` shows "+
			"their agent, and `hexrd project link AGENT` selects it; otherwise import them with %s", importFor)
	}
	var missing, replaced []string
	for _, v := range variables {
		switch name, value := v.Name, v.Value; {
		case value == "" || environ.IsOwn(name) || value == cmp.Or(a.plain.Vars[name], env.Vars[name]):
		case secrets.all[name] == nil || secrets.all[name].GetDestroyed():
			missing = append(missing, name)
		default: // also a brokered key, which nobody can read to compare
			replaced = append(replaced, name)
		}
	}
	if len(missing) > 0 {
		a.Say(".env contains %s, which the agent %s doesn't have: import the file with %s", notice.ShortList(missing), agent, importFor)
	}
	if len(replaced) > 0 {
		a.Say("the program gets hexrd's %s, not the value in .env, unless it loads .env with override. Move the file away, or replace the stored value with %s", notice.ShortList(replaced), importFor)
	}
}

// localVariables returns the variables of ./.env. Only --import complains about a missing or broken file, or opens a named
// pipe: that may have no writer, or hold what the program is about to read.
func localVariables(log *notice.Log) []dotenv.Variable {
	var env dotenv.Env
	text, err := textfile.ReadRegular(".env")
	if err == nil {
		err = env.Parse(".env", text)
	}
	if errors.Is(err, dotenv.ErrUnset) {
		log.Say("the program gets the stored values, which hexrd can't compare with %v", err)
	}
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(env.Variables(), func(v dotenv.Variable) bool { return v.CheckResolved() != nil })
}
