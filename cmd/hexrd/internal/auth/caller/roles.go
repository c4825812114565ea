package caller

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/certdir"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// Role is the credential that one `hexrd run --identity` names, or one class of a sign-in. No role can become another.
type Role struct {
	path                     string
	cert, key, bundle, token string // files
	class                    string // of the sign-in, instead of those
	implied                  bool   // by WithMain, so the program does without it if the person lacks it
}

// WithRoles finds the certificate directories or token files at paths, and returns cfg with the first as its identity.
// Without --bundle, all roles trust the CA in the first directory that has one.
func (cfg Config) WithRoles(paths []string) (_ Config, roles []Role, _ error) {
	if len(paths) == 0 {
		return cfg, nil, nil
	}
	if cmp.Or(cfg.Flags.Socket, cfg.Flags.CertFile, cfg.Flags.KeyFile) != "" {
		return cfg, nil, exit.Usagef("--identity cannot be combined with --cert, --key or --socket: repeat it for each role")
	}
	for i, path := range paths {
		r, err := findRole(path)
		if err != nil {
			if jwtClaims.MatchString(path) || strings.Contains(path, "-----BEGIN") { // the credential instead of its file
				path = fmt.Sprint("number ", i+1)
			}
			return cfg, nil, exit.Usagef("--identity %s: %w. Use a directory from `hexrd cert issue`, or a file with an OIDC token", path, err)
		}
		roles, cfg.Flags.BundleFile = append(roles, r), cmp.Or(cfg.Flags.BundleFile, r.bundle)
	}
	cfg.Flags = roles[0].in(cfg.Flags)
	return cfg, roles, nil
}

// findRole's errors do not quote path.
func findRole(path string) (Role, error) {
	if info, err := os.Stat(path); err != nil || !info.IsDir() {
		text, err := textfile.ReadRegular(path)
		if strings.Contains(string(text), "-----BEGIN") {
			return Role{}, errors.New("this is a PEM file")
		}
		return Role{path: path, token: path}, errors.Unwrap(err)
	}
	r := Role{path: path, cert: filepath.Join(path, certdir.CertFile), key: filepath.Join(path, certdir.KeyFile), bundle: filepath.Join(path, certdir.BundleFile)}
	for _, file := range []string{r.cert, r.key} {
		if _, err := textfile.ReadRegular(file); err != nil {
			return r, fmt.Errorf("%s: %w", filepath.Base(file), errors.Unwrap(err))
		}
	}
	if _, err := os.Stat(r.bundle); err != nil {
		r.bundle = ""
	}
	return r, nil
}

// in returns cfg with the role's credential.
func (r Role) in(cfg client.Config) client.Config {
	cfg.CertFile, cfg.KeyFile, cfg.TokenFile = r.cert, r.key, r.token
	if cfg.Class = r.class; r.class == "" {
		cfg.IDToken = nil
	}
	return cfg
}

// locate adds the role's flag to an error.
func (r Role) locate(err error) error {
	if r.path == "" {
		return err
	}
	return fmt.Errorf("--identity %s: %w", r.path, err)
}
