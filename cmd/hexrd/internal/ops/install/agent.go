package install

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"

	"github.com/hexrdev/hexrd/internal/durable"
)

func (p *plan) agentDir() (string, error) {
	home, err := os.UserHomeDir()
	return path.Join(home, p.Dir), err
}

// agent plans a directory for `hexrd run --identity` in the user's home. It needs neither root nor systemd.
func (p *plan) agent() ([]Step, error) {
	if p.Name != "" || len(p.Command)+len(p.Addrs) > 0 {
		return nil, errors.New("an agent's directory takes no --name, --addr or command: start its program with `hexrd run --identity`")
	}
	dir, err := p.agentDir()
	if err != nil {
		return nil, err
	}
	old, noIdentity := idIn(dir)
	if noIdentity == nil && old != p.src.id {
		return nil, fmt.Errorf("%s belongs to %s, not to %s: move it away, or rename your directory", dir, old, p.src.id)
	}
	for _, name := range slices.Sorted(maps.Keys(p.src.files)) {
		switch file, data := path.Join(dir, name), p.src.files[name]; {
		case p.has(file, data):
		case p.exists(file) && noIdentity != nil:
			return nil, fmt.Errorf("%s exists, and belongs to no identity from `hexrd cert`: move it away", file)
		default:
			p.steps = append(p.steps, Step{"write " + file, func(context.Context) error {
				if err := durable.MakeDir(dir); err != nil {
					return err
				}
				return durable.WriteFile(file, data)
			}})
		}
	}
	return p.steps, p.src.checkAgainst(dir, p.Replace)
}
