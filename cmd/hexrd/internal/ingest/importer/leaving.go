package importer

import (
	"fmt"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/originals"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/notice"
	"github.com/hexrdev/hexrd/internal/shell"
)

// This file tells a user who wants the real keys back where they are. Receipts decide that, since the last copy is outdated
// after `hexrd put` or `hexrd rollback`.

// LocateKeys returns lines that say which saved original has the newest value of each of a project's hidden keys. After the project's
// own copies it searches all others, since the keys may have been imported before a move, or in another worktree.
func LocateKeys(devDir string, p devproject.Project, hidden []*hexrv1.SecretInfo) (lines []string) {
	left := slices.Clone(hidden)
	for _, saved := range slices.Concat(originals.Of(p.Path()), originals.All()) {
		if len(left) == 0 {
			break
		}
		if found := KeysLeftIn(saved, devDir, left); len(found) > 0 {
			lines = append(lines, fmt.Sprintf("the newest %s of %s: %s", strings.Join(found, ", "), p.Agent, shell.Word(saved)))
			left = slices.DeleteFunc(left, func(key *hexrv1.SecretInfo) bool { return slices.Contains(found, key.GetPath()) })
		}
	}
	for _, key := range left {
		lines = append(lines, fmt.Sprintf("the newest %s of %s: not found in any saved original. Get it from your password manager or its provider", key.GetPath(), p.Agent))
	}
	return lines
}

// Contents names the hidden keys in a saved original, as in " (A_KEY, an old B_KEY)". It is empty if there are none.
func Contents(saved, devDir string, hidden []*hexrv1.SecretInfo) string {
	names := KeysLeftIn(saved, devDir, hidden)
	uncertain := KeysNamedIn(saved, devDir, hidden)
	for _, name := range keysAssignedIn(saved, hidden) {
		switch {
		case slices.Contains(names, name):
		case slices.Contains(uncertain, name):
			names = append(names, name)
		default:
			names = append(names, "an old "+name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return " (" + notice.ShortList(names) + ")"
}

// placeholders returns the variables that have a placeholder in the files, even in a line that is commented out.
func (d *Dotenv) placeholders() (names []string) {
	for _, v := range slices.Concat(d.env.Variables(), d.env.Commented()) {
		if targets.IsPlaceholder(v.Value) {
			names = append(names, v.Name)
		}
	}
	return names
}

// adviseOnPlaceholders is for --rewrite=false, which cannot put the keys back.
func (p planner) adviseOnPlaceholders() {
	names := p.placeholders()
	hidden := slices.DeleteFunc(hiddenOf(p.kept), func(key *hexrv1.SecretInfo) bool { return !slices.Contains(names, key.GetPath()) })
	p.say("the placeholders stay, because hexrd never shows a hidden key. To run without hexrd, paste the keys over them")
	for _, line := range LocateKeys(p.Dir, devproject.Project{Dir: p.Project, Agent: p.agent()}, hidden) {
		p.say("%s", line)
	}
	if len(p.env.Commented()) > 0 {
		p.say("to run without hexrd, also %s each line that starts with it", restoreLine)
	}
}
