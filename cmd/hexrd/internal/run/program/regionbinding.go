package program

import (
	"slices"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/internal/presets"
	"github.com/hexrdev/hexrd/internal/shell"
)

// checkRegions refuses a run whose hidden key is for a service, but not for the region that the user has named.
func (a *Access) checkRegions() error {
	for _, named := range a.regions {
		if !a.inDev() && named.where == inStore && !a.isNamed(named.variable) {
			continue // somebody else's put must not stop a program that never uses the key. Its requests fail in that region
		}
		for _, r := range a.roles {
			key := r.secrets.keyFor(named.service)
			if isFor(named.service, key.GetBinding()) && !targets.Reaches(key.GetBinding(), "https://"+named.region) {
				return exit.Usagef("%s, but %s is not bound to that host. To bind it, %s (that needs the key: see docs/leaving.md)",
					named, key.GetPath(), a.bindAdvice(r, key, named))
			}
		}
	}
	return nil
}

// keyFor returns the hidden key that a service's clients get, or nil.
func (s agentSecrets) keyFor(service presets.Service) *hexrv1.SecretInfo {
	for _, name := range slices.Concat(service.Keys, service.Aliases) {
		if path := s.chosen[name]; path != "" {
			return s.all[path]
		}
	}
	for _, key := range s.brokered {
		if key.GetBinding().GetService() == service.Name {
			return key
		}
	}
	return nil
}

// boundRegion returns a region of the service if that is the only host to which the roles' keys may go, and otherwise "".
func (rs roles) boundRegion(service presets.Service) string {
	var hosts []string
	for _, r := range rs {
		for _, t := range r.secrets.keyFor(service).GetBinding().GetTargets() {
			hosts = append(hosts, t.GetHost())
		}
	}
	if hosts = slices.Compact(hosts); len(hosts) != 1 {
		return ""
	}
	return service.RegionOf("https://" + hosts[0])
}

// isFor reports whether a binding has a host of the service, and not only a gateway's.
func isFor(service presets.Service, b *hexrv1.Binding) bool {
	return slices.ContainsFunc(b.GetTargets(), func(t *hexrv1.Target) bool { return !service.IsGateway(t.GetHost()) })
}

// bindAdvice says how to bind a key to a region. A key that was bound to chosen hosts does not get all of its preset's.
func (a *Access) bindAdvice(r *role, key *hexrv1.SecretInfo, to server) string {
	service, b := to.service, key.GetBinding()
	put, then := "hexrd put "+shell.Word(key.GetPath()), ""
	if b.GetService() == service.Name && service.IsPublic() && service.Owns(to.region) {
		put += " --broker " + service.Name
	} else {
		put += " --broker custom --to " + service.RegionalURL(to.region) + targets.PlaceFlag(b.GetTargets()[0])
		if r.secrets.chosen[service.Keys[0]] == "" && r.secrets.chosen[key.GetPath()] == "" { // only a preset's key finds its variable
			then = ", and add `--env " + shell.Word(service.Keys[0]+"="+key.GetPath()) + "` to the run"
		}
	}
	switch {
	case !a.inDev():
		return "a provisioner runs `" + put + " --scope " + shell.Word(key.GetScope()) + "`" + then
	case key.GetScope() == r.id.Scope():
		return "run `" + put + " --agent " + r.id.Tenant + "/" + r.id.Agent + "`" + then
	}
	return "run `" + put + " --scope " + shell.Word(key.GetScope()) + "`" + then
}
