package install

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/user"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/bucket"
	"github.com/hexrdev/hexrd/internal/shell"
)

// output is a directory that a service writes to because of a flag.
type output struct {
	dir     string
	flag    string
	instead string // a value of the flag that works
}

// outputsOf returns the local directories that the command of the service with this name writes to.
func outputsOf(name string, command []string) (outputs []output) {
	state := "/var/lib/hexrd-" + name + "/"
	addFile := func(flag, file, instead string) {
		if file != "" && !strings.HasPrefix(file, "/dev/") {
			outputs = append(outputs, output{path.Dir(file), flag, instead + path.Base(file)})
		}
	}
	switch to := flagValue(command, "--to"); kindOf(command) {
	case "backup", "archive":
		if dir, local := bucket.LocalPath(to); local && dir != "" {
			outputs = append(outputs, output{dir, "--to", state})
		}
	case "ship":
		addFile("--state", flagValue(command, "--state"), state)
		if file, local := strings.CutPrefix(to, "file:"); local {
			addFile("--to", file, "file:"+state)
		}
	case "broker":
		if flagValue(command, "--agent") == "" {
			addFile("--listen", flagValue(command, "--listen"), "/run/hexrd-"+name+"/")
		}
	}
	return outputs
}

// checkOutputs refuses a new command that writes where the unit may not. It adds steps for the directories' own permissions, which
// need the user to exist.
func (p *plan) checkOutputs(name string) error {
	unit, owner := p.unitOf(name), "hexrd-"+name
	if unit.last("User") != owner || unit.last("Group") != owner || len(unit["BindPaths"])+len(unit["SupplementaryGroups"]) > 0 {
		return nil // an administrator has given the service another view of the files
	}
	var managed []string // systemd creates these for the user
	for setting, parent := range map[string]string{"StateDirectory": "/var/lib", "RuntimeDirectory": "/run", "LogsDirectory": "/var/log", "CacheDirectory": "/var/cache"} {
		for _, dir := range unit[setting] {
			managed = append(managed, p.resolve(parent, dir))
		}
	}
	for _, o := range outputsOf(name, p.Command) {
		dir := p.resolve(unit.last("WorkingDirectory"), o.dir)
		contains := func(parent string) bool {
			return strings.HasPrefix(dir+"/", strings.TrimSuffix(p.resolve("/", strings.TrimLeft(parent, "-+")), "/")+"/")
		}
		switch allowed := slices.ContainsFunc(slices.Concat(managed, unit["ReadWritePaths"]), contains); {
		case slices.Contains(managed, dir), allowed && o.flag == "--listen": // a broker that can't listen exits, which a later step notices
		case hides(unit, contains):
			return fmt.Errorf("the service can't see this machine's %s: use `%s %s`", dir, o.flag, o.instead)
		case !allowed && unit.last("ProtectSystem") == "strict":
			return fmt.Errorf("the service can't write to %s: use `%s %s`, or allow it with the lines [Service] and ReadWritePaths=%s in %s",
				dir, o.flag, o.instead, quote(dir), path.Join(unitDir, "hexrd@"+name+".service.d/write.conf"))
		default:
			p.steps = append(p.steps, canWrite(owner, dir))
		}
	}
	return nil
}

// hides reports whether a unit replaces a parent of some directory with an empty one.
func hides(unit settings, isParent func(string) bool) bool {
	return unit.last("ProtectHome") == "yes" && slices.ContainsFunc([]string{"/home", "/root", "/run/user"}, isParent) ||
		unit.last("PrivateTmp") == "yes" && slices.ContainsFunc([]string{"/tmp", "/var/tmp"}, isParent)
}

// canWrite creates a file as the user, since only that shows what a network file system allows.
func canWrite(owner, dir string) Step {
	return Step{"check that " + owner + " can write to " + dir, func(context.Context) error {
		u, err := user.Lookup(owner)
		if err != nil {
			return err
		}
		uid, err := strconv.Atoi(u.Uid)
		if err != nil {
			return err
		}
		var refused error
		err = asUser(uid, func() {
			var f *os.File
			if f, refused = os.CreateTemp(dir, ".hexrd-install-"); refused == nil {
				refused = errors.Join(f.Close(), os.Remove(f.Name()))
			}
		})
		if refused != nil {
			return fmt.Errorf("%w. If the directory is only for this service, run `install -d -m 700 -o %s %s`, and repeat this command",
				cmp.Or(errors.Unwrap(refused), refused), owner, shell.Word(dir))
		}
		return err
	}}
}
