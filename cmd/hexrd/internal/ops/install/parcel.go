package install

import (
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spiffe/go-spiffe/v2/spiffeid"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/certdir"
	"github.com/hexrdev/hexrd/internal/certpem"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// Program is where nodes and services run from.
const Program = program

// Parcel is a directory on its way to another machine, whose hexrd may be another release: don't rename its fields, or Config's.
type Parcel struct {
	Config // Dir is only the directory's name
	ID     spiffeid.ID
	Files  map[string][]byte
}

// Pack reads the files that another machine needs from a directory. It leaves out the identity's key.
func Pack(c Config) (Parcel, error) {
	src, err := readSource(c.Dir)
	if err != nil {
		return Parcel{}, err
	}
	c.Dir = filepath.Base(c.Dir)
	p := Parcel{c, src.id, src.files}
	for _, name := range slices.Sorted(maps.Keys(src.unread)) {
		if p.carries(name) {
			return Parcel{}, src.unread[name]
		}
	}
	maps.DeleteFunc(p.Files, func(name string, _ []byte) bool { return !p.carries(name) })
	return p, nil
}

func (p Parcel) carries(file string) bool {
	switch {
	case strings.HasPrefix(file, certdir.KeyFile): // also its copies, such as key.pem.old
		return false
	case p.Class() == "node":
		return slices.Contains(nodeFiles, file)
	case p.Class() == "agent":
		return file == certdir.CertFile || file == certdir.BundleFile
	}
	return true
}

// Class returns the identity's class, such as node or broker.
func (p Parcel) Class() string { return classOf(p.ID) }

// PublicCommand returns the command without a proxy that has a login, and whether there was one.
func (p Parcel) PublicCommand() (_ []string, hadLogin bool, _ error) {
	public, login, err := splitLogin(p.Command)
	return public, login != "", err
}

// Continues reports whether the parcel is for the same kind of service as an earlier command.
func (p Parcel) Continues(command []string) bool {
	return len(p.Command) == 0 || kindOf(p.Command) == kindOf(command)
}

// Presence is what a machine has of a parcel.
type Presence struct {
	Service   string // the name, if the parcel is for a service
	Installed bool
	HasKey    bool // for the parcel's certificate
}

// Find looks for an earlier installation on this machine.
func (p Parcel) Find() (found Presence, err error) {
	plan := p.newPlan()
	var dir, writtenLast string
	switch p.Class() {
	case "agent":
		dir, err = plan.agentDir()
		writtenLast = path.Join(dir, certdir.KeyFile)
	case "node":
		dir, writtenLast = nodeDir, path.Join(unitDir, "hexrd.service")
	default:
		found.Service, err = plan.serviceName()
		dir, writtenLast = "/etc/hexrd-"+found.Service, dropInOf(found.Service, "addr")
	}
	if err != nil {
		return found, err
	}
	key, _ := textfile.ReadRegular(plan.at(path.Join(dir, certdir.KeyFile)))
	_, mismatch := certpem.KeyPair(p.Files[certdir.CertFile], key)
	found.Installed, found.HasKey = plan.exists(writtenLast), mismatch == nil
	return found, nil
}

// Plan is like the package's Plan, but also takes an agent's files.
func (p Parcel) Plan() ([]Step, error) {
	if p.Class() == "agent" {
		return p.newPlan().agent()
	}
	return p.newPlan().unit()
}

func (p Parcel) newPlan() *plan {
	return newPlan(p.Config, source{dir: p.Dir, id: p.ID, contents: contents{files: maps.Clone(p.Files)}})
}
