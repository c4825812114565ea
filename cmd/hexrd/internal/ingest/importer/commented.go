package importer

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/dotenv"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/notice"
)

const restoreLine = "remove `# set by hexrd:` from"

// checkCommented is for a file that was rewritten for another cluster, such as a teammate's. Only that one has the variables that
// are commented out, so here a gateway's key would go to the public service.
func (p planner) checkCommented() error {
	lacked := p.lackedVariables()
	if len(lacked) == 0 {
		return nil
	}
	for _, key := range p.env.Variables() {
		server := serviceOf(key.Name, nil).OtherServer(func(name string) string { return lacked[name].Value })
		if server != "" && !isNoKey(key.Value) {
			return fmt.Errorf("%s: %s is commented out, and %s does not have that URL, so %s would go to another server. "+
				"If the key is for that URL, %s the line. Otherwise delete the line", lacked[server].At, server, p.owner(), key.Name, restoreLine)
		}
	}
	maps.DeleteFunc(lacked, func(name string, _ dotenv.Variable) bool { return p.kept.All[name] != nil })
	if len(lacked) > 0 {
		advice := p.linkAdvice("If the program needs one, " + restoreLine + " its line, paste the real value over any placeholder, and import again")
		p.say("warning: %s does not have the commented-out %s. %s", p.owner(), notice.ShortList(slices.Sorted(maps.Keys(lacked))), advice)
	}
	return nil
}

// lackedVariables returns the commented-out variables for which the cluster has none of the files' values, by name.
func (p planner) lackedVariables() map[string]dotenv.Variable {
	last, stored := map[string]dotenv.Variable{}, map[string]bool{}
	for _, v := range p.env.Commented() {
		last[v.Name] = v
		value, readable := p.kept.Plain[v.Name]
		mayBeEqual := value == v.Value || value == visibility.Unread || strings.Contains(v.Value, "${")
		if readable && mayBeEqual {
			stored[v.Name] = true
		}
	}
	maps.DeleteFunc(last, func(name string, v dotenv.Variable) bool { return stored[name] || v.Value == "" })
	return last
}
