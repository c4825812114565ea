package install

import (
	"fmt"
	"os/user"
	"path"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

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

// checkOutputs warns of a new command that writes where the service can't. It only warns, because the service retries, and an
// administrator can give it a directory only after the installation has created its user.
func (p *plan) checkOutputs(name string) {
	unit, owner := p.unitOf(name), "hexrd-"+name
	if unit.last("User") != owner || unit.last("Group") != owner || len(unit["BindPaths"])+len(unit["SupplementaryGroups"]) > 0 {
		return // an administrator has given the service another view of the files
	}
	for _, o := range outputsOf(name, p.Command) {
		switch dir := p.resolve(unit.last("WorkingDirectory"), o.dir); {
		case p.hides(unit, dir):
			p.say(fmt.Sprintf("warning: the service can't see this machine's %s: use `%s %s`", dir, o.flag, o.instead))
		case !p.allows(unit, dir):
			p.say(fmt.Sprintf("warning: the service can't write to %s: use `%s %s`, or put the lines [Service] and ReadWritePaths=%s in %s and repeat this command",
				dir, o.flag, o.instead, quote(dir), path.Join(unitDir, "hexrd@"+name+".service.d/write.conf")))
		case o.flag != "--listen" && !slices.Contains(p.managedDirs(unit), dir): // a broker that can't listen exits, which a later step notices
			if err := canWrite(owner, p.at(dir)); err != nil {
				p.say(fmt.Sprintf("warning: the user %s can't write to %s (%v): if that directory is only for this service, run `install -d -m 700 -o %[1]s %[4]s` on that machine",
					owner, dir, err, shell.Word(dir)))
			}
		}
	}
}

// managedDirs returns the directories that systemd creates for a unit's user.
func (p *plan) managedDirs(unit settings) (dirs []string) {
	for setting, parent := range map[string]string{"StateDirectory": "/var/lib", "RuntimeDirectory": "/run", "LogsDirectory": "/var/log", "CacheDirectory": "/var/cache"} {
		for _, dir := range unit[setting] {
			dirs = append(dirs, p.resolve(parent, dir))
		}
	}
	return dirs
}

// allows reports whether a unit leaves a directory's mount writable.
func (p *plan) allows(unit settings, dir string) bool {
	return unit.last("ProtectSystem") != "strict" || p.isBelow(dir, slices.Concat(p.managedDirs(unit), unit["ReadWritePaths"])...)
}

// hides reports whether a unit replaces a parent of a directory with an empty one.
func (p *plan) hides(unit settings, dir string) bool {
	return unit.last("ProtectHome") == "yes" && p.isBelow(dir, "/home", "/root", "/run/user") ||
		unit.last("PrivateTmp") == "yes" && p.isBelow(dir, "/tmp", "/var/tmp")
}

// isBelow reports whether a directory is in one of these paths, which may have systemd's prefixes.
func (p *plan) isBelow(dir string, parents ...string) bool {
	return slices.ContainsFunc(parents, func(parent string) bool {
		return strings.HasPrefix(dir+"/", strings.TrimSuffix(p.resolve("/", strings.TrimLeft(parent, "-+")), "/")+"/")
	})
}

// canWrite returns the kernel's reason why a user can't create files in a directory. Only root can find that out, so others get nil.
func canWrite(owner, dir string) (refused error) {
	uid := 65534 // nobody, who has the same rights as a user that does not exist yet
	if u, err := user.Lookup(owner); err == nil {
		uid, _ = strconv.Atoi(u.Uid)
	}
	_ = asUser(uid, func() { refused = unix.Faccessat(unix.AT_FDCWD, dir, unix.W_OK|unix.X_OK, unix.AT_EACCESS) })
	return refused
}
