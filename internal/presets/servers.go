package presets

import (
	"net/url"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// Owns reports whether a host is one of the service's own.
func (s Service) Owns(host string) bool {
	return slices.ContainsFunc(s.Domains, func(domain string) bool { return strings.HasSuffix(host, "."+domain) }) ||
		slices.ContainsFunc(s.Targets, func(t *hexrv1.Target) bool { return t.GetHost() == host })
}

// OwnBase names the variable that leads a service's clients to a gateway or a local model; empty: there is none.
func (s Service) OwnBase(getenv func(string) string) string {
	for _, name := range s.Base.Variables {
		if _, toService := s.Route(getenv(name)); getenv(name) != "" && !toService {
			return name
		}
	}
	return ""
}

// Route returns /HOST/PATH of a base URL that leads to the service. That is the service's own URL, or the one that an outer
// `hexrd run` set. A gateway elsewhere may have the service's host in its path, too.
func (s Service) Route(base string) (route string, ok bool) {
	u, err := url.Parse(base)
	if err != nil {
		return "", false
	}
	host := s.Targets[0].GetHost()
	if strings.TrimSuffix(u.Host, ":443") == host {
		return "/" + host + u.EscapedPath(), true
	}
	i := strings.Index(u.EscapedPath()+"/", "/"+host+"/")
	if i < 0 || u.Hostname() != "127.0.0.1" && u.Hostname() != "localhost" {
		return "", false
	}
	return u.EscapedPath()[i:], true
}

// Versioned returns a request's path with the version that some of the host's clients leave out.
func Versioned(host, path string) string {
	endpoint, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	if s, ok := Find(func(s Service) bool { return slices.Contains(s.Unversioned, endpoint) && s.Owns(host) }); ok {
		return s.Targets[0].GetPrefix() + path
	}
	return path
}
