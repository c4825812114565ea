package program

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/dotenv"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/notice"
	"github.com/hexrdev/hexrd/internal/presets"
)

// Somebody who names a region has a legal reason. But a run replaces and withholds variables, and a client without one calls the
// service's global host. So this file finds the regions that the user has named, wherever that was, and adds them to the readable
// variables, which the front then follows. Only the service's own hosts count, so the source need not be trusted.

// The places that can name a server, besides a file.
const (
	inShell    = "your shell"
	inOuterRun = "the outer run"
	inStore    = "the cluster"
)

// server is the value that one of a service's server variables has in one place.
type server struct {
	service         presets.Service
	variable, value string
	where           string // one of the constants above, or a file
	region, path    string // the URL's host and path; empty unless it leads to a region
}

func newServer(service presets.Service, variable, value, where string) server {
	region, path := service.RegionalRoute(presets.ServerURL(value))
	return server{service, variable, value, where, region, path}
}

func (s server) String() string {
	return fmt.Sprintf("%s in %s names %s", s.variable, hexrv1.Printable(s.where), s.region)
}

// keepRegions fills a.regions, and adds their variables to the readable ones. stored are the secrets from before Config.Only.
func (a *Access) keepRegions(ctx context.Context, stored map[string]*hexrv1.SecretInfo) error {
	files := a.fileVariables()
	for _, service := range presets.All {
		if !service.HasRegions() || !a.hasKeyFor(service) || a.setsGateway(service) {
			continue
		}
		named, err := a.namedRegions(service, files)
		if err == nil && len(named) == 0 {
			named, err = a.withheldRegions(ctx, service, stored)
		}
		if err != nil {
			return err
		}
		for _, s := range named {
			if len(service.Base.Variables) > 0 && s.region != named[0].region { // all base URLs get one host
				return errTwoRegions(named[0], s)
			}
			a.plain.Vars[s.variable] = s.value
		}
		region := a.roles.boundRegion(service)
		if len(named) > 0 {
			region = named[0].region
		}
		if a.regions = append(a.regions, named...); region != "" {
			a.alignBaseURLs(service, region, files)
		}
	}
	return nil
}

// hasKeyFor reports whether hexrd gives the program a key for the service.
func (a *Access) hasKeyFor(s presets.Service) bool {
	return slices.ContainsFunc(slices.Concat(s.Keys, s.Aliases), func(name string) bool { return a.plain.Vars[name] != "" }) ||
		slices.ContainsFunc(a.roles, func(r *role) bool { return r.secrets.keyFor(s) != nil })
}

// setsGateway reports whether a base URL from the agent's secrets or files names a gateway. The agent's key is then the gateway's.
func (a *Access) setsGateway(s presets.Service) bool {
	return slices.ContainsFunc(s.Base.Variables, func(name string) bool { return s.IsGateway(a.plain.Vars[name]) })
}

// namedRegions returns the server variables that name a region in any of their places. A region wins over the global host.
func (a *Access) namedRegions(service presets.Service, files map[string]dotenv.Variable) (named []server, _ error) {
	var all []server
	for _, name := range service.ServerVariables() {
		if found := a.valuesOf(service, name, files[name]); len(found) > 0 && !service.IsGateway(found[0].value) {
			all = append(all, slices.DeleteFunc(found, func(s server) bool { return s.region == "" })...)
		}
	}
	if own := slices.DeleteFunc(slices.Clone(all), func(s server) bool { return s.where == inOuterRun }); len(own) > 0 {
		all = own // the outer run may belong to another project
	}
	for _, s := range all {
		switch last := len(named) - 1; {
		case last < 0 || named[last].variable != s.variable:
			named = append(named, s)
		case named[last].region != s.region:
			return nil, errTwoRegions(named[last], s)
		}
	}
	return named, nil
}

// valuesOf returns a variable's values, from the strongest to the weakest: the one that hexrd would set, the one that the program
// would have without hexrd, and an outer run's region. As for a loader, the shell's value hides a file's.
func (a *Access) valuesOf(service presets.Service, name string, file dotenv.Variable) []server {
	set, own := newServer(service, name, a.plain.Vars[name], inStore), newServer(service, name, file.Value, file.At.File)
	for _, v := range a.cfg.Dotenv.Variables() {
		if v.Name == name && v.Value == set.value {
			set.where = v.At.File
		}
	}
	var outer server
	switch shell := a.cfg.Shell.Get(name); {
	case isSetByRun(a.cfg.Outer, name):
		if s := newServer(service, name, a.cfg.Outer.Get(name), inOuterRun); s.region != "" {
			outer = s
		}
	case shell != "" && (!a.cfg.Dotenv.Wins || a.cfg.Dotenv.Get(name) == ""):
		own = newServer(service, name, shell, inShell)
	}
	return slices.DeleteFunc([]server{set, own, outer}, func(s server) bool { return s.value == "" })
}

// fileVariables returns the variables of the rewritten files, and then those of Config.Unimported.
func (a *Access) fileVariables() map[string]dotenv.Variable {
	all := slices.Clone(a.cfg.Dotenv.Variables())
	parsed := dotenv.Env{Loading: true, Shell: a.cfg.Shell}
	for _, file := range a.cfg.Unimported {
		all = append(all, localVariables(&notice.Log{Writer: io.Discard}, &parsed, file)...)
	}
	byName := map[string]dotenv.Variable{}
	for _, v := range all {
		byName[v.Name] = v
	}
	return byName
}

// isSetByRun reports whether a variable of an environment comes from `hexrd run`, and not from the user.
func isSetByRun(env environ.List, name string) bool {
	return slices.Contains(strings.Split(env.Get(variablesEnv), ","), name)
}

func errTwoRegions(first, second server) error {
	return exit.Usagef("%s, but %s. Remove the one that is wrong", first, second)
}

// withheldRegions looks for regions in the stored variables that the run has not read, because of --only, or because no flag names
// them outside the dev cluster. There, the shell's value wins over them.
func (a *Access) withheldRegions(ctx context.Context, service presets.Service, stored map[string]*hexrv1.SecretInfo) (named []server, _ error) {
	names := slices.DeleteFunc(service.ServerVariables(), func(name string) bool {
		isReadable := stored[name] != nil && stored[name].GetBinding() == nil && stored[name].GetRole() == nil
		isWithheld := len(a.cfg.Only) > 0 || !a.inDev() && a.roles.share(name)
		return !isReadable || !isWithheld || a.isNamed(name) || !a.inDev() && a.cfg.Shell.Get(name) != ""
	})
	if len(names) == 0 {
		return nil, nil
	}
	results, err := calls.GetAll(ctx, cmp.Or(a.roles.main(), a.roles[0]).client, names)
	if err != nil {
		return nil, err
	}
	held, err := a.quarantined(ctx, names, results)
	if err != nil {
		return nil, err
	}
	for i, r := range results {
		if errors.Is(r.Err, client.ErrNotFound) || slices.Contains(held, r.Path) {
			continue
		}
		if r.Err != nil {
			return nil, fmt.Errorf("%s: %w", names[i], r.Err)
		}
		if s := newServer(service, names[i], r.Secret.Text(), inStore); s.region != "" {
			named = append(named, s)
		}
	}
	return named, nil
}

// alignBaseURLs leads all base URLs of a service to a region, because each client reads only some of them. It adds none beside
// one that names a gateway or a local model, since a client might prefer the new one.
func (a *Access) alignBaseURLs(service presets.Service, region string, files map[string]dotenv.Variable) {
	given, hasGateway := map[string]server{}, false
	for _, name := range service.Base.Variables {
		if found := a.valuesOf(service, name, files[name]); len(found) > 0 {
			given[name], hasGateway = found[0], hasGateway || service.IsGateway(found[0].value)
		}
	}
	for _, name := range service.Base.Variables {
		switch {
		case given[name].region != "":
			a.plain.Vars[name] = "https://" + region + given[name].path // and no longer to an outer run's front
		case !hasGateway:
			a.plain.Vars[name] = "https://" + region + service.Base.Path
		}
	}
}
