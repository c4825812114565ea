package egress

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/hexrdev/hexrd/internal/bounded"
)

// The variables for the flags of `hexrd broker`.
const (
	URLEnv     = "HEXRD_UPSTREAM_PROXY"
	NoProxyEnv = "HEXRD_UPSTREAM_NO_PROXY"
	DNSEnv     = "HEXRD_UPSTREAM_PROXY_DNS"
)

const (
	// RunVariablesEnv lists the variables that an outer `hexrd run` has set, separated by commas.
	RunVariablesEnv = "HEXR_VARIABLES"
	// SavedEnv names the file in which that run has saved its Shell.
	SavedEnv = "HEXR_SHELL_PROXY"
)

// Variables choose a proxy.
var Variables = []string{URLEnv, NoProxyEnv, DNSEnv, "https_proxy", "HTTPS_PROXY", "no_proxy", "NO_PROXY"}

// Shell holds those Variables that the user has set.
type Shell map[string]string

// ReadShell returns the variables as they were before any outer `hexrd run`. What a run sets is either a stored value, which
// an agent may have written, or leads to that run's front, which has other keys and exits with it.
func ReadShell() Shell {
	var saved Shell
	if file := os.Getenv(SavedEnv); filepath.IsAbs(file) {
		text, _ := bounded.ReadFile(filepath.Clean(file), bounded.StateFile) // it is gone if that run has exited
		_ = json.Unmarshal(text, &saved)
	}
	shell, replaced := Shell{}, strings.Split(os.Getenv(RunVariablesEnv), ",")
	for _, name := range Variables {
		value := os.Getenv(name)
		if slices.Contains(replaced, name) || isFront(value) {
			value = saved[name]
		}
		if value != "" {
			shell[name] = value
		}
	}
	return shell
}

// isFront recognizes a run's own proxy, which a program may pass on without RunVariablesEnv. Its password is from rand.Text.
func isFront(value string) bool {
	login, _, local := strings.Cut(value, "@127.0.0.1:")
	key, ours := strings.CutPrefix(login, "http://hexrd:")
	return local && ours && len(key) >= 26
}

// Save writes the file for SavedEnv into dir, and returns its path. The proxy's password thus stays out of the program's environment.
func (s Shell) Save(dir string) (string, error) {
	text, err := json.Marshal(s)
	if err != nil {
		return "", err
	}
	file := filepath.Join(dir, "proxy.json")
	return file, os.WriteFile(file, text, 0o600)
}

// Restore makes these the process's Variables.
func (s Shell) Restore() {
	for _, name := range Variables {
		if value, set := s[name]; set {
			_ = os.Setenv(name, value)
		} else {
			_ = os.Unsetenv(name)
		}
	}
}

// Proxy returns the proxy of `hexrd run` and the dev broker. With an error, it returns no proxy.
func (s Shell) Proxy() (p Proxy, err error) {
	if p.URL = cmp.Or(s[URLEnv], s["https_proxy"], s["HTTPS_PROXY"]); p.URL == "" {
		return Proxy{}, nil
	}
	if err := p.Validate(); err != nil {
		return Proxy{}, err
	}
	if p.DNS, err = strconv.ParseBool(cmp.Or(s[DNSEnv], "false")); err != nil {
		return Proxy{}, fmt.Errorf("%s must be true or false", DNSEnv)
	}
	p.NoProxy = cmp.Or(s[NoProxyEnv], s["no_proxy"], s["NO_PROXY"])
	return p, nil
}

// HasProxy reports whether the shell names a usable proxy.
func (s Shell) HasProxy() bool {
	p, _ := s.Proxy()
	return p.URL != ""
}

// BrokerEnv returns the variables with which `hexrd broker` uses p, whatever else it inherits.
func (p Proxy) BrokerEnv() []string {
	return []string{URLEnv + "=" + p.URL, NoProxyEnv + "=" + p.NoProxy, DNSEnv + "=" + strconv.FormatBool(p.DNS), RunVariablesEnv + "="}
}
