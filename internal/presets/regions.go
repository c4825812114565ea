package presets

import (
	"net/url"
	"regexp"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

var regionLabel = regexp.MustCompile(`^[a-z0-9-]+$`)

// HasRegions reports whether the service has further hosts, which a server variable can choose instead of its first.
func (s Service) HasRegions() bool {
	if s.PerCustomer() || s.Git { // their other hosts are no regions
		return false
	}
	return s.Regions != "" || slices.ContainsFunc(s.Targets, func(t *hexrv1.Target) bool { return t.GetHost() != s.Targets[0].GetHost() })
}

// Region returns a variable that selects one of the service's hosts other than the first, and that host. Both may be empty.
func (s Service) Region(getenv func(string) string) (variable, host string) {
	for _, name := range s.ServerVariables() {
		if host := s.RegionOf(ServerURL(getenv(name))); host != "" {
			return name, host
		}
	}
	return "", ""
}

// RegionOf returns the host that a URL leads to, if that is one of the service's hosts other than the first.
func (s Service) RegionOf(base string) (host string) {
	host, _ = s.RegionalRoute(base)
	return host
}

// RegionalRoute is RegionOf, and also returns the URL's path. As in Route, the URL may lead there through an outer `hexrd run`.
func (s Service) RegionalRoute(base string) (host, path string) {
	u, err := url.Parse(base)
	if err != nil || !s.HasRegions() {
		return "", ""
	}
	if host := hostOf(u); s.isRegion(host) {
		return host, u.EscapedPath()
	}
	segments := strings.Split(u.EscapedPath(), "/")
	if i := slices.IndexFunc(segments, s.isRegion); i >= 0 && isFront(u) {
		return segments[i], strings.TrimPrefix(strings.Join(segments[i:], "/"), segments[i])
	}
	return "", ""
}

func (s Service) isRegion(host string) bool {
	label, domain, _ := strings.Cut(host, ".")
	unlisted := s.Regions != "" && domain == s.Regions && regionLabel.MatchString(label)
	return unlisted || s.Owns(host) && host != s.Targets[0].GetHost()
}

// IsGateway reports whether the value of a server variable names neither the service's first host nor a region.
func (s Service) IsGateway(value string) bool {
	_, isGlobal := s.Route(ServerURL(value))
	return value != "" && !isGlobal && s.RegionOf(ServerURL(value)) == ""
}

// InRegion returns the service with the host of its Region first, so that base URLs lead there. It returns the service unchanged
// if the variables select no region, or one that the binding lacks.
func (s Service) InRegion(b *hexrv1.Binding, getenv func(string) string) Service {
	_, host := s.Region(getenv)
	if i := slices.IndexFunc(b.GetTargets(), func(t *hexrv1.Target) bool { return t.GetHost() == host }); i >= 0 {
		s.Targets = slices.Concat(b.GetTargets()[i:i+1], s.Targets)
	}
	return s
}

// RegionalURL returns the URL of the service's API at one of its regional hosts.
func (s Service) RegionalURL(host string) string {
	i := slices.IndexFunc(s.Targets, func(t *hexrv1.Target) bool { return t.GetHost() == host })
	return "https://" + host + s.Targets[max(i, 0)].GetPrefix()
}
