package dotenv

import (
	"fmt"
	"maps"
	"slices"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/notice"
)

// A ${NAME} is expanded once, on its line, and only the result is stored. So the result follows neither a later file nor a later put.

// derivation is an assignment that has a ${NAME}.
type derivation struct {
	Variable
	inputs map[string]string // by name, the values that the files had given them before this line
}

// derivations returns the assignments with a ${NAME} that no later one replaces, in the order of their lines.
func (e *Env) derivations() []derivation {
	return slices.DeleteFunc(slices.Clone(e.derived), func(d derivation) bool {
		return e.assigned[d.Name] != d.Variable || !environ.IsName(d.Name)
	})
}

// inputNames omits text that is no variable's name, since it may be part of a password.
func (d derivation) inputNames() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(d.inputs)), func(name string) bool { return !environ.IsName(name) })
}

// MissedOverrides warns of each of e's variables that was built from a value which another file in later changes, directly or
// through others. later may be e itself. It skips the variables that later replaces, and those for which isInUse is false.
func (e *Env) MissedOverrides(later *Env, isInUse func(Variable) bool) (warnings []Warning) {
	missed := map[string]Variable{} // by the name of the variable that does not get it
	for _, d := range e.derivations() {
		last, set := later.assigned[d.Name]
		if isReplaced := set && last != d.Variable; isReplaced || !isInUse(d.Variable) {
			continue
		}
		for _, name := range d.inputNames() {
			override, found := missed[name]
			if now, set := later.assigned[name]; set && now.Value != d.inputs[name] {
				override, found = now, now.At.File != d.At.File // within one file, the author sees the order
			}
			if found {
				missed[d.Name] = override
				warnings = append(warnings, Warning{d.At, fmt.Sprintf(
					"%s is built from the %s of this file, and not from the one in %s. To use that one, repeat this line at the end of %s",
					d.Name, override.Name, override.At, hexrv1.Printable(override.At.File))})
				break
			}
		}
	}
	return warnings
}

// CopiesNote returns one line that names the secrets which a ${NAME} has copied into other variables, or "". isStored and isSecret
// say what the import does with a variable.
func (e *Env) CopiesNote(isStored, isSecret func(name string) bool) string {
	var copies []string
	for _, d := range e.derivations() {
		for _, name := range d.inputNames() {
			isCopy := name != d.Name && d.inputs[name] != "" && d.inputs[name] == e.Get(name)
			if isCopy && isSecret(name) && isStored(d.Name) {
				copies = append(copies, name+" into "+d.Name)
			}
		}
	}
	if len(copies) == 0 {
		return ""
	}
	return "the import copies " + notice.ShortList(copies) + ". `hexrd put` does not change a copy, so put both when you replace the secret"
}
