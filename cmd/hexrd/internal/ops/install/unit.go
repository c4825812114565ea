package install

import (
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/internal/lazyregexp"
	"github.com/hexrdev/hexrd/internal/textfile"
)

var (
	unitAssignment = lazyregexp.New(`(?m)^[ \t]*(\w+)[ \t]*=(.*)`)
	unitWord       = lazyregexp.New(`"((?:[^"\\]|\\.)*)"|'([^']*)'|(\S+)`)
)

// settings are the words of a unit's or an environment file's assignments, by name.
type settings map[string][]string

// read adds the assignments in a text. As in systemd, an empty one resets its list.
func (s settings) read(text string) settings {
	for _, line := range unitAssignment().FindAllStringSubmatch(strings.ReplaceAll(text, "\\\n", " "), -1) {
		words := unitWord().FindAllStringSubmatch(line[2], -1)
		if len(words) == 0 {
			delete(s, line[1])
		}
		for _, word := range words {
			s[line[1]] = append(s[line[1]], word[1]+word[2]+word[3])
		}
	}
	return s
}

func (s settings) last(name string) string {
	if words := s[name]; len(words) > 0 {
		return words[len(words)-1]
	}
	return ""
}

// unitOf returns a service's settings as they will be after the plan's steps so far, including an administrator's drop-ins.
// systemctl can't tell, since the unit may not exist yet.
func (p *plan) unitOf(name string) settings {
	text := p.unitText("hexrd@.service", "hexrd@"+name+".service")
	return settings{}.read(strings.NewReplacer("%%", "%", "%i", name).Replace(text))
}

// unitText returns the first unit file, or a later one that is installed, followed by the drop-ins of them all.
func (p *plan) unitText(names ...string) (text string) {
	dropIns := map[string]string{}
	for i, name := range names {
		unit, dir := path.Join(unitDir, name), path.Join(unitDir, name+".d")
		if i == 0 || p.exists(unit) {
			text = p.textOf(unit)
		}
		installed, _ := filepath.Glob(p.at(dir) + "/*.conf") // fails only for a malformed pattern
		for _, file := range installed {
			dropIns[path.Base(file)] = path.Join(dir, path.Base(file))
		}
		for file := range p.written {
			if path.Dir(file) == dir && path.Ext(file) == ".conf" {
				dropIns[path.Base(file)] = file
			}
		}
	}
	for _, file := range slices.Sorted(maps.Keys(dropIns)) {
		text += "\n" + p.textOf(dropIns[file])
	}
	return text
}

// textOf returns what a file will contain after the plan's steps so far.
func (p *plan) textOf(file string) string {
	data, planned := p.written[file]
	if !planned {
		data, _ = textfile.ReadRegular(p.at(file))
	}
	return string(data)
}

// variable returns the value that a unit's process gets, and the file that sets it, unless the unit itself does.
func (p *plan) variable(unit settings, name string) (value, file string) {
	for _, file := range slices.Backward(unit["EnvironmentFile"]) {
		file = strings.TrimPrefix(file, "-")
		if value := (settings{}).read(p.textOf(file)).last(name); value != "" {
			return value, file
		}
	}
	return flagValue(unit["Environment"], name), ""
}

// flagValue returns the last value that a command gives a flag.
func flagValue(command []string, flag string) (value string) {
	for i, arg := range command {
		if joined, found := strings.CutPrefix(arg, flag+"="); found {
			value = joined
		} else if arg == flag && i+1 < len(command) {
			value = command[i+1]
		}
	}
	return value
}

// resolve returns the absolute path, without links, that a process in dir means by name.
func (p *plan) resolve(dir, name string) string {
	if !path.IsAbs(name) {
		name = path.Join(dir, name)
	}
	name = path.Clean(name)
	if target, err := filepath.EvalSymlinks(p.at(name)); err == nil {
		return path.Join("/", strings.TrimPrefix(target, p.root))
	}
	return path.Join(p.resolve("/", path.Dir(name)), path.Base(name))
}
