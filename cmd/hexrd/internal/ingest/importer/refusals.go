package importer

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/dotenv"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/envfiles"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/lazyregexp"
	"github.com/hexrdev/hexrd/internal/shell"
)

// This file compares an import with the project's other files and with the stored values. An import refuses what the next run would.

// inProject returns the path from the project to an imported file, after all symbolic links.
func (d Dev) inProject(file string) string {
	absolute, _ := filepath.Abs(file)
	path, _ := filepath.Rel(d.After.Path(), dev.RealPath(absolute))
	return path
}

// isImported reports whether one of the project's files is part of this import.
func (p planner) isImported(name string) bool {
	name = p.inProject(filepath.Join(p.After.Path(), name))
	return slices.ContainsFunc(p.paths, func(file string) bool { return p.inProject(file) == name })
}

// otherFiles returns the project's rewritten files that are not part of this import.
func (p planner) otherFiles() *envfiles.Files {
	others := p.After
	others.Rewritten = slices.DeleteFunc(slices.Clone(others.Rewritten), p.isImported)
	files, _ := envfiles.Read(others, nil) // the next run reports their mistakes
	return files
}

// checkPlaceholders refuses those on a rewritten file's active lines that stand for no stored key.
func (p planner) checkPlaceholders(plan *Plan) error {
	for _, part := range p.env.Parts() {
		for _, found := range p.secrets().Placeholders(part.Text) {
			e := plan.find(found.Name)
			switch {
			case !part.Active || !p.rewrites(part.At):
			case found.Key == nil && p.secrets().IsHidden(found.Name):
				if !p.Replace {
					return errors.New(envfiles.Stale(part, found, p.replaceCommand()))
				}
			case found.Key == nil && (e == nil || e.binding == nil):
				return fmt.Errorf("%s: %s has a placeholder, but %s has no such hidden key. %s",
					part.At, part.Name, p.owner(), p.missingKeyAdvice(found.Name))
			case p.secrets().IsMixed(part, found):
				return errors.New(envfiles.Mixed(part))
			}
		}
	}
	return nil
}

// missingKeyAdvice is for a placeholder whose variable is no hidden key.
func (p planner) missingKeyAdvice(name string) string {
	if p.kept.All[name].GetVersion() > 1 {
		return "If a put has made it readable, `hexrd rollback " + name + p.flags() + "` undoes that. Otherwise, remove the line"
	}
	return p.linkAdvice("Remove the line, or paste the key over it")
}

// linkAdvice is devproject.LinkAdvice, if the files have placeholders and the agent has no hidden key.
func (p planner) linkAdvice(otherwise string) string {
	if !p.inDev() || !p.hasPlaceholders() || len(bindingsOf(p.kept)) > 0 {
		return otherwise
	}
	return devproject.LinkAdvice(p.Dir, p.agent(), otherwise)
}

func (p planner) hasPlaceholders() bool {
	return slices.ContainsFunc(p.env.Parts(), func(part dotenv.Part) bool { return part.Active && strings.Contains(part.Text, hexrv1.PlaceholderMark) })
}

// checkOtherFiles refuses to change what a program gets from another of the project's files. An agent has one value for each name,
// so .env.production would otherwise give its keys and its database to the tests.
func (p planner) checkOtherFiles(plan *Plan) error {
	for _, name := range slices.Concat(p.After.Rewritten, p.After.Files) {
		other, isRewritten := envfiles.ReadOne(p.After, name), slices.Contains(p.After.Rewritten, name)
		for _, theirs := range other.Variables() {
			e := plan.find(theirs.Name)
			if e == nil || e.At.Line == 0 || theirs.IsUnfilled() || theirs.Value == p.env.Get(e.Path) || p.isImported(name) && (!isRewritten || p.rewrites(e.At)) {
				continue
			}
			isNewFile := !slices.Contains(p.Before.Rewritten, p.inProject(e.At.File))
			replacesKey := p.changesKey(e) && (p.secrets().IsHidden(e.Path) || isRewritten)
			replacesValue := e.binding == nil && !e.unfilled && isRewritten && isNewFile && !p.After.KeepsCopies() && e.verdict.Kind != visibility.Own
			if replacesKey && !p.Replace || replacesValue && (!p.Replace || !p.rewrites(e.At)) {
				return p.twoEnvironments(e, name)
			}
		}
	}
	return nil
}

// checkMissingFiles refuses a new file that would replace the key of a rewritten file that is gone, as it may be on another branch.
func (p planner) checkMissingFiles(plan *Plan) error {
	missing := p.otherFiles().Missing
	for _, theirs := range p.imported.Variables() {
		e := plan.find(theirs.Name)
		replacesKey := slices.Contains(missing, theirs.At.File) && p.secrets().IsHidden(theirs.Name) && p.changesKey(e)
		if replacesKey && !p.Replace && !slices.Contains(p.Before.Rewritten, p.inProject(e.At.File)) {
			return fmt.Errorf("%s: %s is gone, but the dev cluster has the only copy of its %s. %s. To replace the key, run %s",
				e.At, hexrv1.Printable(theirs.At.File), e.Path, p.ownAgentAdvice(e), p.replaceCommand())
		}
	}
	return nil
}

var notInAgentName = lazyregexp.New(`^\.?env\.?|\.env$|[^\w-]`)

// ownAgentAdvice has the command that imports an entry's file for a new agent.
func (p planner) ownAgentAdvice(e *Entry) string {
	suffix := cmp.Or(notInAgentName().ReplaceAllString(filepath.Base(e.At.File), ""), "other")
	return fmt.Sprintf("If this file is another environment, give it its own agent: `hexrd run --as %.60s --import %s%s -- true`",
		p.agent()+"-"+suffix, shell.Word(e.At.File), p.Flags)
}

// twoEnvironments is the refusal for an entry whose variable another file has too.
func (p planner) twoEnvironments(e *Entry, other string) error {
	otherwise := "If it overrides " + other + ", import both: `hexrd run --as " + p.agent() + " --import " + shell.Word(other) + " --import " + shell.Word(e.At.File) + p.Flags + " -- true`"
	if slices.Contains(p.After.Rewritten, other) && !p.rewrites(e.At) {
		otherwise = "Otherwise remove the line from " + other
		if e.binding != nil {
			otherwise = "To replace the key for both, add --replace"
		}
	}
	return fmt.Errorf("%s: %s has another %s, and %s can have only one. %s. %s",
		e.At, hexrv1.Printable(other), e.Path, p.owner(), p.ownAgentAdvice(e), hexrv1.Printable(otherwise))
}

// checkStored refuses to bring back a replaced key, or to leave a variable in a file while the agent has another value for it.
func (p planner) checkStored(plan *Plan) error {
	if !p.Replace {
		if err := plan.CheckReplaced(func(path string) bool { return p.activated[path] != nil }); err != nil {
			return fmt.Errorf("%w. To keep the stored one, %s. To replace it, run %s", err, p.keepAdvice(), p.replaceCommand())
		}
	}
	project, _ := envfiles.Read(p.Before, nil)
	for _, v := range p.env.Variables() {
		isImported := func(name string) bool { _, set := p.env.Lookup(name); return set }
		if lost := slices.DeleteFunc(project.LostServers(v, p.kept, p.Dir), isImported); len(lost) > 0 && len(p.Before.Rewritten) > 0 {
			return errors.New(envfiles.LostServersAdvice(v, lost, "the import again"))
		}
		e := plan.find(v.Name)
		if e.Skipped != staysInFile || e.leaked != 0 || p.After.KeepsCopies() || !envfiles.Disagrees(v, p.kept) {
			continue
		}
		if isRotated(p.kept.All[v.Name]) && e.group() != visibility.Setting || !p.converts(e) {
			return errors.New(envfiles.Disagreement(v, p.agent()))
		}
	}
	return nil
}

func (p planner) keepAdvice() string {
	if len(p.Rewritten) > 0 {
		return "remove the value from its line, and import again"
	}
	return "write " + hexrv1.PlaceholderMark + "NAME in place of a hidden key, or remove a readable one's line, and import again"
}

// converts reports whether an entry comes from a file whose variables were stored until now, and that the user has asked to rewrite.
func (p planner) converts(e *Entry) bool {
	return p.Asked && (p.Before.KeepsCopies() || !slices.Contains(p.Before.Rewritten, p.inProject(e.At.File)))
}
