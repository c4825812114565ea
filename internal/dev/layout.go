package dev

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/hexrdev/hexrd/internal/shell"
)

const nodeLog = "node.log"

// Layout is where things lie under the directory of a dev cluster.
type Layout struct{ Dir string }

// DefaultDir is where `hexrd dev` keeps a cluster when neither --dir nor DirEnv says.
func DefaultDir() string {
	if state := os.Getenv("XDG_STATE_HOME"); filepath.IsAbs(state) {
		return filepath.Join(state, "hexrd-dev")
	}
	if home, err := os.UserHomeDir(); err == nil {
		return filepath.Join(home, ".local", "state", "hexrd-dev")
	}
	return filepath.Join(os.TempDir(), fmt.Sprintf("hexrd-dev-%d", os.Getuid()))
}

// DirFlag returns what a recommended `hexrd dev` command needs at its end to reach the cluster in dir.
func DirFlag(dir string) string {
	if dir == cmp.Or(os.Getenv(DirEnv), DefaultDir()) {
		return ""
	}
	return " --dir " + shell.Quote(dir)
}

func (l Layout) ca() string        { return filepath.Join(l.Dir, "ca") }
func (l Layout) state() string     { return filepath.Join(l.Dir, "dev.json") }
func (l Layout) lock() string      { return filepath.Join(l.Dir, "dev.lock") }
func (l Layout) startLock() string { return filepath.Join(l.Dir, "start.lock") }
func (l Layout) Bundle() string    { return filepath.Join(l.Dir, "ca.pem") }

func (l Layout) projects() string     { return filepath.Join(l.Dir, "projects.json") }
func (l Layout) projectsLock() string { return filepath.Join(l.Dir, "projects.lock") }

// Quarantine has the record of what sandboxed programs may have stored.
func (l Layout) Quarantine() string { return filepath.Join(l.Dir, "sandbox-quarantine") }

// issuer has what clouds would find at the issuer's URL.
func (l Layout) issuer() string { return filepath.Join(l.Dir, "issuer") }

func (l Layout) node(id string) string { return filepath.Join(l.Dir, "nodes", id) }
func (l Layout) data(id string) string { return filepath.Join(l.node(id), "data") }

// wrapperKey is a sibling of the data directory: `hexrd dev` says that this
// protects nothing here, but the node refuses a key inside it.
func (l Layout) wrapperKey(id string) string    { return filepath.Join(l.node(id), "wrapper.key") }
func (l Layout) log(id string) string           { return filepath.Join(l.node(id), nodeLog) }
func (l Layout) brokerLog(tenant string) string { return filepath.Join(l.Dir, "broker-"+tenant+".log") }
func (l Layout) token(id string) string         { return filepath.Join(l.node(id), "join-token") }

// staged is where the holder of the start lock unpacks a backup.
func (l Layout) staged() Layout { return Layout{filepath.Join(l.Dir, ".hexrd-restoring")} }

// contents are what a cluster keeps from one run to the next.
func (l Layout) contents() []string { return append([]string{l.ca(), l.Bundle()}, l.portable()...) }

// portable are the contents of a backup. A restored cluster gets a new CA, so that its nodes and the original's refuse each other.
func (l Layout) portable() []string {
	return []string{l.state(), l.issuer(), l.node(""), l.projects(), l.Quarantine(), filepath.Join(l.Dir, "imported")}
}

// HasCluster reports whether a directory holds any data of a dev cluster.
func HasCluster(dir string) bool {
	l := Layout{dir}
	return l.wasUsed() && slices.ContainsFunc(l.contents(), exists)
}

// exists says yes in doubt.
func exists(name string) bool {
	_, err := os.Lstat(name)
	return !errors.Is(err, os.ErrNotExist)
}

// wasUsed reports whether a cluster has ever run in the directory. Only a cluster creates its lock file.
func (l Layout) wasUsed() bool {
	_, err := os.Stat(l.lock())
	return err == nil
}

// CheckDir refuses a directory in which a cluster would take somebody else's files for its own, or one such as /tmp.
func CheckDir(dir string) error {
	if info, err := os.Stat(dir); err == nil && info.Mode()&os.ModeSticky != 0 {
		return fmt.Errorf("%s is shared by all users, but a dev cluster needs a private directory: use a new subdirectory", dir)
	}
	l := Layout{dir}
	for _, name := range l.contents() {
		if _, err := os.Lstat(name); err == nil && !l.wasUsed() { // in this order, since a cluster may be starting
			return fmt.Errorf("%s is not the directory of a dev cluster, and already holds %q: use another --dir", dir, filepath.Base(name))
		}
	}
	return nil
}

// Remove removes a dev cluster that does not run. Whatever else lies in its directory stays.
func Remove(dir string) error {
	l := Layout{dir}
	if !l.wasUsed() {
		return CheckDir(dir)
	}
	lock, err := lockDir(dir)
	if err != nil {
		return err
	}
	defer func() { _ = lock.Close() }()
	for _, name := range l.contents() {
		err = errors.Join(err, os.RemoveAll(name))
	}
	return err
}
