package program

import (
	"os"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/sandbox"
)

// prepareSandbox puts all files for a sandboxed program into the private directory, which the sandbox mounts.
func (a *Access) prepareSandbox(cfg *Config, files *Files) error {
	plan := cfg.Sandbox
	disinherit(gitConfigEnv) // the shell's may hold credentials
	for _, r := range a.roles {
		a.hidden = append(a.hidden, r.secrets.hidden...)
	}
	dir, err := a.life.privateDir()
	if err != nil {
		return err
	}
	if err := plan.UseDir(dir); err != nil {
		return exit.WrongUsage(err)
	}
	for _, names := range files.byPath {
		for i, name := range names {
			if names[i], err = plan.Redirect(name); err != nil {
				return exit.WrongUsage(err)
			}
			if _, err := ParseFiles([]string{names[i] + "=PATH"}); err != nil { // that directory must be in memory too
				return err
			}
		}
	}
	return nil
}

// listEndpoints uses only variables that becomeProxy has replaced, since the program can store any other.
func (f *front) listEndpoints() sandbox.Endpoints {
	keys := f.roles.brokered()
	e := sandbox.Endpoints{Ports: []string{f.address}, Proxy: f.proxyURL(), Bound: boundServices(keys), CAs: f.vars["SSL_CERT_FILE"], SystemCAs: systemCAs}
	for _, key := range keys {
		if t := targets.Database(key.GetBinding()); t != nil {
			e.Ports, e.Databases = append(e.Ports, f.Postgres.Addr().String()), append(e.Databases, t.GetHost())
		}
	}
	return e
}

// caFile returns the value of a variable that locates CAs. A sandboxed program must not choose a file outside by storing that variable.
func (f *front) caFile(name string) string {
	if f.cfg.Sandbox != nil {
		return os.Getenv(name)
	}
	return f.given(name)
}

// certificateDir returns a directory for CA files that the program can read.
func (f *front) certificateDir() (string, error) {
	if f.cfg.Sandbox != nil {
		return f.life.privateDir()
	}
	return f.life.certificateDir()
}

// Endpoints returns what a sandbox must relay to the front.
func (a *Access) Endpoints() sandbox.Endpoints { return a.endpoints }

// Hidden returns all of the agent's brokered secrets, including those that Config.Only withholds.
func (a *Access) Hidden() []*hexrv1.SecretInfo { return a.hidden }
