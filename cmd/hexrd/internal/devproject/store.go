package devproject

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/hexrdev/hexrd/internal/bounded"
	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/internal/localstate"
)

// Load reads the projects of the dev cluster in dir, which need not run or exist.
func Load(dir string) (Projects, error) { return load(localstate.Projects.Path(dir)) }

// LoadForgotten is Load for the projects that the user has forgotten.
func LoadForgotten(dir string) (Projects, error) { return load(localstate.Forgotten.Path(dir)) }

func load(file string) (Projects, error) {
	data, err := bounded.ReadFile(file, bounded.StateFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the dev cluster's projects: %w", err)
	}
	var ps Projects
	if err := json.Unmarshal(data, &ps); err != nil {
		return nil, fmt.Errorf("%s is damaged; remove it, and run `hexrd project link dev/NAME` in each project. Your secrets are kept: %w", file, err)
	}
	return ps, nil
}

// Update replaces the projects with what change returns. It excludes other updates meanwhile.
func Update(ctx context.Context, dir string, change func(Projects) (Projects, error)) error {
	return update(ctx, localstate.Projects.Path(dir), change)
}

func update(ctx context.Context, file string, change func(Projects) (Projects, error)) error {
	lock, err := durable.Await(ctx, durable.Lock, filepath.Join(filepath.Dir(file), "projects.lock"))
	if err != nil {
		return fmt.Errorf("lock the dev cluster's projects: %w", err)
	}
	defer func() { _ = lock.Close() }()
	ps, err := load(file)
	if err != nil {
		return err
	}
	if ps, err = change(ps); err != nil {
		return err
	}
	data, err := json.MarshalIndent(ps, "", "  ")
	if err != nil {
		return err
	}
	return durable.WriteFile(file, append(data, '\n'))
}

// Forget moves projects to the forgotten ones. It adds them there first, so that a crash leaves no agent open to other directories.
func Forget(ctx context.Context, dir string, projects Projects) error {
	err := update(ctx, localstate.Forgotten.Path(dir), func(forgotten Projects) (Projects, error) {
		for _, p := range projects.Explicit() {
			forgotten = forgotten.With(Project{Dir: p.Dir, Agent: p.Agent})
		}
		return forgotten, nil
	})
	if err != nil {
		return err
	}
	return Update(ctx, dir, func(latest Projects) (Projects, error) { return latest.Without(projects...), nil })
}

// MoveHome is a dev.MoveHome.
func MoveHome(ctx context.Context, dir, from, to string) error {
	move := func(ps Projects) (Projects, error) { return ps.moved(from, to), nil }
	return errors.Join(Update(ctx, dir, move), update(ctx, localstate.Forgotten.Path(dir), move))
}

// OfferToSandbox tells a sandbox which agents the directories in root have. dir is where its SandboxLink leads.
func OfferToSandbox(ctx context.Context, dir string, all Projects, root string) error {
	var inside Projects
	for _, p := range all.Explicit() {
		if _, isBelow := p.counterpart(root, root); isBelow {
			inside = append(inside, Project{Dir: p.Dir, Agent: p.Agent})
		}
	}
	if len(inside) == len(inside.At(root)) {
		return nil
	}
	return Update(ctx, dir, func(Projects) (Projects, error) { return inside, nil })
}
