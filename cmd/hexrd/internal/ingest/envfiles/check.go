package envfiles

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/dotenv"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/receipts"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/notice"
	"github.com/hexrdev/hexrd/internal/shell"
)

// Findings are what Check has to say, each with its remedy.
type Findings struct {
	Refusals []string // no program may start
	Warnings []string
}

// checker compares the files with what the agent has stored.
type checker struct {
	*Files
	stored  calls.Stored
	secrets Secrets
	devDir  string
	found   Findings
}

// Check compares the files with the agent's secrets, before a program starts.
func (f *Files) Check(stored calls.Stored, devDir string) Findings {
	if len(f.Project.Rewritten) == 0 {
		return Findings{}
	}
	c := &checker{Files: f, stored: stored, secrets: stored.All, devDir: devDir}
	c.checkMissing()
	c.checkRealKeys()
	c.checkPlaceholders()
	for _, v := range f.Variables() {
		c.checkStored(v)
	}
	return c.found
}

func (c *checker) refuse(format string, args ...any) {
	c.found.Refusals = append(c.found.Refusals, fmt.Sprintf(format, args...))
}

func (c *checker) warn(format string, args ...any) {
	c.found.Warnings = append(c.found.Warnings, fmt.Sprintf(format, args...))
}

// checkMissing refuses to start a program without the variables that only a missing file had.
func (c *checker) checkMissing() {
	lost := slices.DeleteFunc(slices.Clone(c.Project.Readable), func(name string) bool {
		_, inFile := c.Lookup(name)
		return inFile || c.secrets[name] != nil
	})
	if len(c.Missing) == 0 || len(lost) == 0 {
		return
	}
	file := shell.Word(filepath.Join(c.Project.Path(), c.Missing[0]))
	c.refuse("%s is gone, and only that file had %s. Put it back, or import it from its new place. To run without it, run `touch %s`. "+
		"If it is lost, see docs/leaving.md", hexrv1.Printable(c.Missing[0]), notice.ShortList(lost), file)
}

// checkRealKeys finds the keys that an import would take out of the files.
func (c *checker) checkRealKeys() {
	var pasted, others []string
	active := maps.Clone(c.secrets)
	maps.DeleteFunc(active, func(path string, _ *hexrv1.SecretInfo) bool { return IsInactive(path) })
	finder := receipts.NewFinder(c.devDir, maps.Values(active))
	off := c.secrets.SwitchedOff(&c.Env)
	for _, part := range c.Parts() {
		switch value := c.Get(part.Name); {
		case part.Active && c.secrets.IsHidden(part.Name) && !slices.Contains(off, part.Name):
			if !dotenv.IsNoKey(value) && !part.IsReference() && c.isShared(part.Name) {
				pasted = append(pasted, fmt.Sprintf("%s (%s)", part.Name, part.At))
			}
		case part.Active && NeedsValue(part.Name, value):
		case part.Active && c.isNewKey(part), len(finder.Find(part.Literal())) > 0:
			others = append(others, fmt.Sprintf("%s (%s)", cmp.Or(part.Name, "a comment"), part.At))
		}
	}
	for _, spare := range Spares(&c.Env, c.secrets.IsHidden) {
		if spare.IsKey && len(finder.Find(spare.Value)) == 0 {
			others = append(others, fmt.Sprintf("an unused %s (%s)", spare.Name, spare.At))
		}
	}
	const text = "the program could read the real key in %s. To hide it, run %s"
	if c.Project.KeepsCopies() && len(others) > 0 { // the imports of 0.10.0 left such keys in the file
		c.warn(text, notice.ShortList(others), c.ImportCommand())
		others = nil
	}
	if all := slices.Concat(pasted, others); len(all) > 0 {
		c.refuse(text, notice.ShortList(all), c.ImportCommand())
	}
}

// isShared reports whether a secret is the agent's or the tenant's. A role's own secret is more specific than the files.
func (c *checker) isShared(name string) bool {
	return strings.HasSuffix(c.secrets[name].GetScope(), "/*")
}

// isNewKey reports whether a line has a known service's key that no import has seen.
func (c *checker) isNewKey(part dotenv.Part) bool {
	value := c.Get(part.Name)
	isSeen := slices.Contains(c.Project.SeenKeys, digest(part.Name, value))
	return !part.IsReference() && c.secrets[part.Name] == nil && !isSeen && isKnownKey(part.Name, value)
}

// checkPlaceholders finds those that do not stand for a current key.
func (c *checker) checkPlaceholders() {
	orphans := map[string]bool{}
	for _, part := range c.Parts() {
		for _, p := range c.secrets.Placeholders(part.Text) {
			switch {
			case !part.Active, c.secrets[p.Name] != nil && !c.isShared(p.Name):
			case p.IsInactive() && p.Name != part.Name:
				c.refuse("%s", MisplacedInactive(part, p))
			case p.IsInactive():
				c.refuse("%s: %s has the placeholder of another key than the one in use. To switch to that key, run %s", part.At, part.Name, c.ImportCommand())
			case p.Key == nil && c.secrets.IsHidden(p.Name):
				c.refuse("%s", Stale(part, p, c.ImportCommand("--replace")))
			case p.Key == nil:
				orphans[p.Name] = true
			case c.secrets.IsMixed(part, p):
				c.refuse("%s", Mixed(part))
			case p.isOutdated(part.Text):
				c.warn("%s has an outdated placeholder for %s, which starts like the key before. To update it, run %s", part.At, p.Name, c.ImportCommand())
			}
		}
	}
	if len(orphans) > 0 {
		c.warn("%s has a placeholder for %s, which is no longer a hidden key. Remove the line. To hide a key there again, paste it and import the file",
			hexrv1.Printable(strings.Join(c.Project.Rewritten, " or ")), notice.ShortList(slices.Sorted(maps.Keys(orphans))))
	}
}

// MisplacedInactive is the refusal for an inactive key's placeholder in another variable than its own.
func MisplacedInactive(part dotenv.Part, p Placeholder) string {
	return fmt.Sprintf("%s: %s has the placeholder of a key that is not in use. Put that placeholder on the line of %s, and write ${%[3]s} here",
		part.At, part.Name, p.Name)
}

// Mixed is the refusal for a line that Secrets.IsMixed.
func Mixed(part dotenv.Part) string {
	return fmt.Sprintf("%s: %s has more than its own placeholder. To use a new key, leave only that key on the line, and import the file", part.At, part.Name)
}

// Stale is the refusal for the placeholder of a key that an import elsewhere has replaced.
func Stale(part dotenv.Part, p Placeholder, command string) string {
	return fmt.Sprintf("%s: this placeholder stands for another %s than the stored one. If that was the key before, `hexrd rollback %[2]s` brings it back. "+
		"Or paste the right key over it, and import again. To use the stored key, run %[3]s", part.At, p.Name, command)
}

// checkStored compares a variable with the readable secret of its name.
func (c *checker) checkStored(v dotenv.Variable) {
	if lost := c.LostServers(v, c.stored, c.devDir); len(lost) > 0 {
		c.refuse("%s", LostServersAdvice(v, lost, c.ImportCommand()))
		return
	}
	switch {
	case !Disagrees(v, c.stored):
	case !c.Project.KeepsCopies():
		c.refuse("%s", Disagreement(v, c.Project.Agent))
	case !v.Marked:
		c.warn("%s: %s differs from its stored copy. Remove the line, or store its value with %s", v.At, v.Name, c.ImportCommand())
	}
}

// Disagrees reports whether a file has another value for a variable than the readable secret in the agent's scope. A secret of
// the tenant or of a role is no copy: the file overrides the first, and the second overrides the file.
func Disagrees(v dotenv.Variable, stored calls.Stored) bool {
	value, readable := stored.Plain[v.Name]
	inScope := stored.All[v.Name].GetScope() == stored.Agent.Scope()
	return readable && inScope && value != v.Value && !dotenv.IsNoKey(v.Value) && !environ.IsOwn(v.Name)
}

// Disagreement is the refusal for a variable that Disagrees.
func Disagreement(v dotenv.Variable, agent string) string {
	return fmt.Sprintf("%s: %s differs from the stored secret of that name. To use the file's value, run `hexrd delete %[2]s --agent %s`. "+
		"To use the stored one, remove the line", v.At, v.Name, agent)
}
