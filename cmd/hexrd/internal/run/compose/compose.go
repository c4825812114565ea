// Package compose writes the override file that leads a Docker Compose project's services to a lasting front.
package compose

import (
	"context"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/notice"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/hooks"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/lasting"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/program"
)

// Options are what a command line says.
type Options struct {
	Caller   caller.Config
	Files    []string // empty: as Compose chooses
	Services []string // empty: those with a placeholder, and those chosen before
	Rotate   bool
}

// Result says what Write did.
type Result struct {
	File     string   `json:"file"`
	Services []string `json:"services"`
	Command  string   `json:"command"` // starts them
}

// Write opens the front for the project's containers, and writes the override file.
func Write(ctx context.Context, o Options) (r Result, _ error) {
	program.LeaveOuterRun() // Compose would interpolate the variables of another front
	files, err := findFiles(o.Files)
	if err != nil {
		return r, err
	}
	bridge, err := Bridge(ctx)
	if err != nil {
		return r, err
	}
	p, err := load(ctx, fileFlags(files.users), standIns()...)
	if err != nil {
		return r, err
	}
	chosen, err := p.choose(o.Services, files.chosenBefore())
	if err != nil {
		return r, err
	}
	front, err := lasting.Ensure(ctx, lasting.Options{Caller: o.Caller, Bridge: bridge, Rotate: o.Rotate})
	if err != nil {
		return r, err
	}
	out := override{Log: &notice.Log{Writer: o.Caller.Log}, project: p, declared: loadDeclared(ctx, fileFlags(files.users)), front: front, services: map[string]addition{}}
	for _, name := range chosen {
		if err := out.add(ctx, name); err != nil {
			return r, err
		}
	}
	if err := out.write(files.ours); err != nil {
		return r, err
	}
	if files.stale != "" {
		if err := os.Remove(files.stale); err != nil {
			return r, err
		}
		out.Say("removed hexrd's %q, which hid your own override file", files.stale)
	}
	merged, flags, err := out.merge(ctx, files, chosen)
	if err != nil {
		return r, err
	}
	up := slices.Concat([]string{"docker", "compose"}, flags, []string{"up", "-d"})
	return Result{files.ours, chosen, words(up)}, out.verify(merged, files, chosen)
}

func (p project) choose(names, before []string) ([]string, error) {
	all := slices.Sorted(maps.Keys(p.Services))
	for _, name := range names {
		if !slices.Contains(all, name) {
			return nil, exit.Usagef("there is no service %q: use some of %s", name, words(all))
		}
	}
	chosen := slices.DeleteFunc(all, func(name string) bool {
		return !slices.Contains(names, name) && (len(names) > 0 || !slices.Contains(before, name) && !hasPlaceholder(p.Services[name].Environment))
	})
	if len(chosen) == 0 {
		return nil, exit.Usagef("no service has a placeholder in its environment. Run `hexrd run --import .env -- true` first. " +
			"If an image copies or mounts .env, or needs only a database, name its service: `hexrd project compose SERVICE`")
	}
	return chosen, nil
}

func hasPlaceholder(vars map[string]string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(vars)), targets.IsPlaceholder)
}

// verify checks what the services now get, since their own `environment` wins over any env_file.
func (o override) verify(merged project, files files, chosen []string) error {
	for _, name := range slices.Sorted(maps.Keys(merged.Services)) {
		env := merged.Services[name].Environment
		if !slices.Contains(chosen, name) {
			o.warnOfOmitted(name, env)
			continue
		}
		if _, set := env[hooks.Env]; !set {
			return exit.Usagef("Compose does not load %q. If .env sets COMPOSE_FILE, name those files with -f", files.ours)
		}
		var own []string
		for _, variable := range slices.Sorted(maps.Keys(o.front.Vars)) {
			_, added := o.services[name].Environment[variable]
			adapted := added || variable == hooks.Env || strings.EqualFold(variable, "NO_PROXY")
			if !adapted && env[variable] != "" && env[variable] != o.front.Vars[variable] {
				own = append(own, variable)
			}
		}
		if len(own) > 0 {
			o.Say("warning: service %q keeps its own %s, from `environment`, a later env_file or your shell, instead of hexrd's", name, notice.ShortList(own))
		}
	}
	return nil
}

func (o override) warnOfOmitted(name string, env map[string]string) {
	for _, variable := range slices.Sorted(maps.Keys(o.front.Vars)) {
		if value, set := env[variable]; set && (value == "" || targets.IsPlaceholder(o.front.Vars[variable])) {
			o.Say("service %q has %s, but is not led through hexrd. To include it, name all the services that need keys", name, variable)
			return
		}
	}
}
