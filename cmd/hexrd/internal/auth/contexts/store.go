// Package contexts stores the clusters that a person uses: their addresses, their CA, and the person's identities there.
// Each context is a directory that only this user can read.
package contexts

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/internal/lazyregexp"
	"github.com/hexrdev/hexrd/internal/textfile"
)

const contextFile = "context.json"

// ErrUnknown is the usage error for a name that has no context.
var ErrUnknown = exit.Usagef("no such context")

var validName = lazyregexp.New(`^[A-Za-z0-9][\w.-]{0,62}$`)

// Context is a cluster, and a person's identities in it.
type Context struct {
	Name        string     `json:"-"`
	Addrs       []string   `json:"addresses"`
	Members     []string   `json:"members,omitempty"` // their own addresses, as of the last login; for when Addrs fail
	Bundle      string     `json:"bundle,omitempty"`  // a file; a Workload API needs none
	TrustDomain string     `json:"trust_domain,omitempty"`
	Broker      string     `json:"broker,omitempty"`     // tls://HOST:PORT
	Held        []Identity `json:"identities,omitempty"` // those that need no sign-in
	SignIn      *SignIn    `json:"sign_in,omitempty"`

	dir string
	ca  []byte // a new bundle that is not copied yet
}

// root is not in ~/.config, which people copy to other machines and repositories.
func root() (string, error) {
	if state := os.Getenv("XDG_STATE_HOME"); filepath.IsAbs(state) {
		return filepath.Join(state, "hexrd-contexts"), nil
	}
	home, err := os.UserHomeDir()
	return filepath.Join(home, ".local", "state", "hexrd-contexts"), err
}

// LinksDir returns where the links from directories to contexts are stored. No context can have that name.
func LinksDir() (string, error) {
	dir, err := root()
	return filepath.Join(dir, ".links"), err
}

// Names returns the names of all contexts, sorted.
func Names() ([]string, error) {
	dir, err := root()
	if err != nil {
		return nil, err
	}
	names, err := fs.Glob(os.DirFS(dir), "*/"+contextFile)
	for i := range names {
		names[i] = path.Dir(names[i])
	}
	return names, err
}

// Load reads a context. With ErrUnknown, it returns an empty context of that name.
func Load(name string) (Context, error) {
	if !validName.MatchString(name) {
		return Context{}, exit.Usagef("a context's name has up to 63 letters, digits, dots, dashes and underscores")
	}
	dir, err := root()
	if err != nil {
		return Context{}, err
	}
	c := Context{Name: name, dir: filepath.Join(dir, name)}
	data, err := textfile.ReadRegular(filepath.Join(c.dir, contextFile))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		err = fmt.Errorf("%w %q: `hexrd context list` shows yours, and `hexrd context add` or `hexrd login` adds one", ErrUnknown, name)
	case err == nil:
		err = c.decode(data)
	}
	return c, err
}

// decode refuses a context without addresses, for which a client would take those of HEXR_ADDR.
func (c *Context) decode(data []byte) error {
	if json.Unmarshal(data, c) != nil || len(c.Addrs) == 0 { // the error may quote a token
		return fmt.Errorf("the context in %s is damaged: run `hexrd context remove %s`, and add it again", c.dir, c.Name)
	}
	return nil
}

// locked runs do while no other process changes a context.
func locked(ctx context.Context, do func() error) error {
	dir, err := root()
	if err == nil {
		err = durable.MakeDir(dir)
	}
	if err != nil {
		return err
	}
	lock, err := durable.Await(ctx, durable.LockDir, dir)
	if err != nil {
		return err
	}
	return errors.Join(do(), lock.Close())
}

// Update changes a context or creates it, and returns the result. If change fails, nothing is stored.
func Update(ctx context.Context, name string, change func(*Context) error) (c Context, err error) {
	err = locked(ctx, func() error {
		if c, err = Load(name); err != nil && !errors.Is(err, ErrUnknown) {
			return err
		}
		if err := change(&c); err != nil {
			return err
		}
		return c.save()
	})
	return c, err
}

func (c *Context) save() error {
	if err := durable.MakeDir(c.dir); err != nil {
		return err
	}
	if c.ca != nil {
		c.Bundle = filepath.Join(c.dir, "ca.pem")
		if err := durable.WriteFile(c.Bundle, c.ca); err != nil {
			return err
		}
	}
	data, err := json.MarshalIndent(c, "", "  ")
	if err != nil {
		return err
	}
	return durable.WriteFile(filepath.Join(c.dir, contextFile), append(data, '\n'))
}

// Remove deletes a context, even a damaged one, and returns its sign-in or nil. Certificates stay where they are.
func Remove(ctx context.Context, name string) (ended *SignIn, err error) {
	err = locked(ctx, func() error {
		c, err := Load(name)
		if c.dir == "" || errors.Is(err, ErrUnknown) {
			return err
		}
		ended = c.SignIn
		return os.RemoveAll(c.dir)
	})
	return ended, err
}

// CopyBundle makes the context keep its own copy of a CA file. Another CA ends the sign-in, so that its token never goes to
// another cluster.
func (c *Context) CopyBundle(file string) error {
	ca, err := textfile.ReadRegular(file)
	if err != nil {
		return err
	}
	if !x509.NewCertPool().AppendCertsFromPEM(ca) {
		return fmt.Errorf("%s does not contain PEM certificates", file)
	}
	if old, _ := textfile.ReadRegular(c.Bundle); !bytes.Equal(old, ca) {
		c.SignIn = nil
	}
	c.Bundle, c.ca = file, ca
	return nil
}
