// Package install turns a directory of `hexrd cert` into a running systemd unit.
//
//	           user         files              unit
//	a node     hexrd        /etc/hexrd         hexrd.service
//	a service  hexrd-NAME   /etc/hexrd-NAME    hexrd@NAME.service
//
// It writes nothing under /var. It never replaces the program, a unit file or a node's config file.
package install

import (
	"cmp"
	"context"
	"embed"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/user"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spiffe/go-spiffe/v2/spiffeid"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/certdir"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/yamlfile"
	"github.com/hexrdev/hexrd/internal/bounded"
	"github.com/hexrdev/hexrd/internal/textfile"
)

const (
	program    = "/usr/local/bin/hexrd"
	unitDir    = "/etc/systemd/system"
	nodeDir    = "/etc/hexrd"
	configFile = "hexrd.yaml"
	tokenFile  = "join-token"
)

var nodeFiles = []string{certdir.CertFile, certdir.KeyFile, certdir.BundleFile, configFile, tokenFile}

//go:embed *.service
var units embed.FS

// Config describes what to install. Name, Addrs and Command are only for services.
type Config struct {
	Dir     string
	Name    string   // empty: from the command, or else that of the installed service with this identity
	Addrs   []string // empty: as installed, or else those that this machine's node joins
	Command []string // hexrd's arguments; empty: as installed
	Replace bool     // accept a certificate that is older than the installed one, or from another CA
	Renewal bool     // neither enable the unit, nor start it if it is stopped

	root string // tests plan for a directory instead of the machine
}

// Plan checks the directory against the machine, and returns the steps that are left. It changes nothing.
func Plan(c Config) ([]Step, error) {
	src, err := readSource(c.Dir)
	if err != nil {
		return nil, err
	}
	return newPlan(c, src).unit()
}

func newPlan(c Config, src source) *plan {
	return &plan{Config: c, src: src, written: map[string][]byte{}}
}

func classOf(id spiffeid.ID) string {
	class, _, _ := strings.Cut(certdir.ClassOf(id), "/")
	return class
}

// unit plans a node or a service.
func (p *plan) unit() (_ []Step, err error) {
	switch classOf(p.src.id) {
	case "node":
		err = p.node()
	case "agent":
		err = errors.New("this is an agent's certificate: pass its directory to `hexrd run --identity`, or put it on another machine with --ssh")
	default:
		err = p.service()
	}
	return p.steps, err
}

type plan struct {
	Config
	src     source
	steps   []Step
	written map[string][]byte // by those steps
}

func (p *plan) node() error {
	if p.Name != "" || len(p.Command) > 0 {
		return errors.New("a node takes no --name and no command: its settings are in " + configFile)
	}
	// A node that ran in this directory has left its unseal key there, which must not replace the installed node's.
	unwanted := func(name string) bool { return !slices.Contains(nodeFiles, name) }
	maps.DeleteFunc(p.src.files, func(name string, _ []byte) bool { return unwanted(name) })
	maps.DeleteFunc(p.src.unread, func(name string, _ error) bool { return unwanted(name) })
	switch config, err := parseNodeConfig(p.src.files[configFile]); {
	case p.exists(path.Join(nodeDir, configFile)):
		delete(p.src.files, configFile)
	case err != nil:
		return fmt.Errorf("%s: %w", path.Join(p.Dir, configFile), err)
	case p.src.unread[configFile] == nil && path.Dir(config.Cert) != nodeDir:
		return fmt.Errorf("%s has no %s that uses the files in %s: a node with a loopback address runs in place, and a pod from the chart", p.Dir, configFile, nodeDir)
	}
	if err := p.base("hexrd", "hexrd.service"); err != nil {
		return err
	}
	if err := p.checkUnsealer(); err != nil {
		return err
	}
	p.launch("start", "hexrd.service") // a running node reloads its files, so a renewal never costs a quorum
	p.checkNodeCertificate()
	return nil
}

// base adds what nodes and services share: the program, the user, its files and the unit file.
func (p *plan) base(owner, unitFile string) error {
	dir := path.Join("/etc", owner)
	if err := cmp.Or(p.checkVacant(owner), p.src.checkAgainst(p.at(dir), p.Replace)); err != nil {
		return err
	}
	if !p.exists(program) {
		self, err := os.ReadFile("/proc/self/exe")
		if err != nil {
			return err
		}
		p.put(file{program, self, "root", 0o755})
	}
	if _, err := user.Lookup(owner); err != nil {
		p.steps = append(p.steps, command("useradd", "--system", "--user-group", "--no-create-home", "--shell", "/usr/sbin/nologin", owner))
	}
	p.steps = append(p.steps, privateDir(owner, dir))
	p.keepReplaced(owner, dir)
	for _, name := range slices.Sorted(maps.Keys(p.src.files)) {
		p.put(file{path.Join(dir, name), p.src.files[name], owner, 0o600})
	}
	unit, err := units.ReadFile(unitFile)
	if name := path.Join(unitDir, unitFile); !p.exists(name) {
		p.put(file{name, unit, "root", 0o644})
	}
	return err
}

// put adds a step unless the file has that content already.
func (p *plan) put(f file) {
	if !p.has(f.name, f.data) {
		p.steps = append(p.steps, Step{"write " + f.name, f.write})
		p.written[f.name] = f.data
	}
}

// say adds a step that only shows its text.
func (p *plan) say(text string) {
	p.steps = append(p.steps, Step{text, func(context.Context) error { return nil }})
}

// has reports whether an installed file has this text.
func (p *plan) has(name string, text []byte) bool {
	old, err := textfile.ReadRegular(p.at(name))
	if err == nil && path.Base(name) == envFile { // systemd knows no byte order marks
		old, err = bounded.ReadFile(p.at(name), textfile.MaxSize)
	}
	return err == nil && slices.Equal(old, text)
}

func (p *plan) at(name string) string { return filepath.Join(cmp.Or(p.root, "/"), name) }

func (p *plan) exists(name string) bool {
	_, err := os.Lstat(p.at(name))
	return err == nil
}

type nodeConfig struct {
	Cert    string
	Join    []string
	Unseal  certdir.Unsealers
	DataDir string `yaml:"data_dir"`
}

func parseNodeConfig(data []byte) (c nodeConfig, _ error) {
	err := yamlfile.Unmarshal(data, &c)
	return c, err
}
