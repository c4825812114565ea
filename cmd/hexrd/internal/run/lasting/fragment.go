package lasting

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/program"
)

// FragmentService is the only service in a fragment.
const FragmentService = "hexrd"

// Service says how a Compose service's variables differ from the front's.
type Service struct {
	Forced  []string `json:"-"`       // go into its `environment`, which an env_file cannot change
	Omitted []string `json:"omitted"` // keep the values of its own files
	// Direct are the entries of its NO_PROXY, each with the ports at which it is known to listen.
	Direct map[string][]string `json:"direct"`
	// ExtraHosts are exempt from the proxy too, unless a key is bound to them.
	ExtraHosts []string `json:"extra_hosts"`
}

// fragment is a Compose file with some of a front's variables.
type fragment struct {
	Services map[string]map[string]map[string]string `json:"services"`
	For      Service                                 `json:"x-hexrd"`
}

// WriteFragment returns a private Compose file for a service to extend, and its env_file. The front keeps both current.
func (f Front) WriteFragment(s Service) (file, envFile string, err error) {
	file = filepath.Join(string(f.Dir), fmt.Sprintf("%.4x.yaml", sha256.Sum256(fmt.Append(nil, s))))
	envFile, err = f.writeFragment(file, s)
	return file, envFile, err
}

func (f Front) writeFragment(file string, s Service) (envFile string, _ error) {
	env := map[string]string{}
	for _, name := range s.Forced {
		env[name] = f.Vars[name]
	}
	if direct := f.noProxy(s); direct != "" { // 0.4.0 wrote it into the override file
		env["NO_PROXY"], env["no_proxy"] = direct, direct
	}
	text, err := json.Marshal(fragment{map[string]map[string]map[string]string{FragmentService: {"environment": env}}, s})
	if err != nil {
		return "", err
	}
	if envFile = f.EnvFile(); len(s.Omitted) > 0 {
		envFile = strings.TrimSuffix(file, ".yaml") + ".env"
		err = replace(envFile, quoted(f.Vars, func(name string) bool { return !slices.Contains(s.Omitted, name) }))
	}
	return envFile, errors.Join(err, replace(file, bytes.ReplaceAll(text, []byte("$"), []byte("$$"))))
}

func (f Front) updateFragments() error {
	dir := os.DirFS(string(f.Dir))
	files, err := fs.Glob(dir, "*.yaml")
	for _, file := range files {
		var old fragment
		text, _ := fs.ReadFile(dir, file)
		if json.Unmarshal(bytes.ReplaceAll(text, []byte("$$"), []byte("$")), &old) == nil { // `hexrd project compose` replaces a damaged one
			old.For.Forced = slices.Collect(maps.Keys(old.Services[FragmentService]["environment"]))
			_, failure := f.writeFragment(filepath.Join(string(f.Dir), file), old.For)
			err = errors.Join(err, failure)
		}
	}
	return err
}

// noProxy narrows the entries that are too broad to their ports.
func (f Front) noProxy(s Service) string {
	var entries []string
	unlessBound := slices.Clone(s.ExtraHosts)
	for entry, ports := range s.Direct {
		if !f.TooBroad(entry) {
			entries = append(entries, entry)
			continue
		}
		for _, port := range ports {
			unlessBound = append(unlessBound, entry+":"+port)
		}
	}
	entries = append(entries, slices.DeleteFunc(unlessBound, func(entry string) bool { return program.Exempts(entry, f.bound) })...)
	slices.Sort(entries)
	return strings.Join(slices.Compact(entries), ",")
}

// TooBroad reports whether an entry of NO_PROXY would also exempt a key's host, as app does linear.app. The host's own name is
// deliberate: it may be the alias of a mock.
func (f Front) TooBroad(entry string) bool {
	isNamed := func(service string) bool { return service == entry || strings.HasPrefix(service, entry+":") }
	return program.Exempts(entry, f.bound) && !slices.ContainsFunc(f.bound, isNamed)
}
