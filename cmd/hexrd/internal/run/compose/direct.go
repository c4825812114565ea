package compose

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/internal/egress"
)

// direct returns lasting.Service.Direct: a service's own exemptions, and the names that resolve only inside the project.
func (o override) direct(own environ.List) map[string][]string {
	ports := map[string][]string{}
	for _, entry := range egress.Entries(o.front.Vars["NO_PROXY"] + "," + own.Get("NO_PROXY") + "," + own.Get("no_proxy")) {
		ports[entry] = nil
	}
	add := func(s service, names ...string) {
		for _, name := range names {
			ports[name] = append(ports[name], s.ports()...)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(o.project.Services)) {
		s := o.project.Services[name]
		add(s, name, s.Hostname, s.ContainerName)
		for _, network := range s.Networks {
			add(s, network.Aliases...)
		}
		for _, link := range s.Links {
			target, alias, _ := strings.Cut(link, ":")
			add(o.project.Services[target], alias)
		}
	}
	delete(ports, "")
	for _, entry := range slices.Sorted(maps.Keys(ports)) {
		if o.front.TooBroad(entry) {
			o.Say("NO_PROXY lacks %q, which would also exempt a key's host. If calls to it now go to a proxy, add NAME:PORT or a longer name to the caller's NO_PROXY, and run this command again", entry)
		}
	}
	return ports
}

// ports returns HTTP's default, and those that the service declares.
func (s service) ports() []string {
	ports := []string{"80"}
	for _, published := range s.Ports {
		ports = append(ports, fmt.Sprint(published.Target))
	}
	for _, exposed := range s.Expose {
		if port, _, _ := strings.Cut(exposed, "/"); !strings.Contains(port, "-") { // NO_PROXY has no ranges
			ports = append(ports, port)
		}
	}
	return ports
}

// extraHosts returns the names in a service's /etc/hosts, which the front would resolve differently or not at all.
func (p project) extraHosts(name string) (hosts []string) {
	s := p.Services[name]
	if owner, shares := strings.CutPrefix(s.NetworkMode, "service:"); shares {
		return p.extraHosts(owner)
	}
	var byHost map[string]any
	if json.Unmarshal(s.ExtraHosts, &byHost) == nil {
		return slices.Sorted(maps.Keys(byHost))
	}
	var lines []string
	_ = json.Unmarshal(s.ExtraHosts, &lines) // most services have none
	for _, line := range lines {
		hosts = append(hosts, line[:strings.IndexAny(line+"=", "=:")])
	}
	return hosts
}
