package program

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/dotenv"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/targets"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/visibility"
)

// report tells the user what the import changed, and ends with what the program can see.
func (i *importer) report(entries []*entry) {
	files := strings.Join(i.Dotenv.paths, " and ")
	i.say("imported %s for the agent %s/%s: %d added, %d replaced, %d unchanged", files, i.kept.devAgent.Tenant, i.kept.devAgent.Agent,
		i.added, len(i.changed), len(entries)-i.added-len(i.changed))
	if len(i.changed) > 0 {
		i.say("replaced %s", shortList(i.changed))
	}
	i.sayCopies(entries)
	for _, e := range entries {
		if warning := visibility.HidingWarning(e.Name, e.binding); warning != "" {
			i.say("%s", warning)
		}
	}
	if !strings.HasPrefix(files, "/dev/") { // a pipe leaves nothing behind
		i.say("now move %s to a safe place: the program can read it here, and hexrd never shows a hidden key again", files)
	}
	_, _ = io.WriteString(i.Log, table(entries))
}

// sayCopies warns of readable variables that contain a hidden key.
func (i *importer) sayCopies(entries []*entry) {
	readable := maps.Clone(i.kept.plain) // a variable that was renamed in the file is still among them
	for _, e := range entries {
		if readable[e.Name] = e.Value; e.binding != nil {
			delete(readable, e.Name)
		}
	}
	names := slices.Sorted(maps.Keys(readable))
	for _, e := range entries {
		if e.binding == nil || e.blanked {
			continue
		}
		for _, other := range names {
			if holdsCopy(readable[other], e.Value) {
				i.say("%s holds the same key as %s, and the program can read it. If no agent needs it, run `hexrd destroy %[1]s --all --scope '%[3]s'`",
					other, e.Name, cmp.Or(i.kept.all[other].GetScope(), i.kept.devAgent.Scope()))
			}
		}
	}
}

// table shows the variables in their three groups.
func table(entries []*entry) string {
	width := len(visibility.Hidden)
	for _, e := range entries {
		if e.group() != visibility.Setting {
			width = max(width, len("  "+e.Name))
		}
	}
	row := func(left, right string) string { return fmt.Sprintf("  %-*s  %s\n", width, left, right) }
	var hidden, readable, settings []string
	for _, e := range entries {
		switch e.group() {
		case visibility.Hidden:
			hidden = append(hidden, row("  "+e.Name, targets.Text(e.binding, ", ")))
		case visibility.Readable:
			readable = append(readable, row("  "+e.Name, e.advice))
		default:
			settings = append(settings, e.Name)
		}
	}
	group := func(title, column string, rows []string) string {
		if len(rows) == 0 {
			return row(title, "none")
		}
		return row(title, column) + strings.Join(rows, "")
	}
	return "\n" + group(visibility.Hidden, "sent only to", hidden) + group(visibility.Readable, "to hide it", readable) +
		row(visibility.Setting+"s", cmp.Or(shortList(settings), "none")) + "\n"
}

func shortList(names []string) string {
	const most = 20
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	}
	return strings.Join(names, ", ")
}

var awsCredential = regexp.MustCompile(`^AWS_(ACCESS_KEY_ID|SECRET_ACCESS_KEY|SESSION_TOKEN)$`)

// adviceFor returns the command that hides a variable of no known service, or why none does.
func adviceFor(v dotenv.Variable) string {
	switch {
	case awsCredential.MatchString(v.Name):
		return "(the program signs with it; `hexrd cloud put` needs no key)"
	case strings.Contains(v.Value, "://"):
		return "(not an HTTP key: the program needs the value)"
	case !visibility.IsAPIKey(v.Name):
		return "(the program may need the value to sign, encrypt, compare or log in)"
	}
	return "hexrd put " + v.Name + " --broker custom --to https://HOST"
}
