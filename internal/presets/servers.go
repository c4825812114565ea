package presets

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// Owns reports whether a host is one of the service's own.
func (s Service) Owns(host string) bool {
	return slices.ContainsFunc(s.Domains, func(domain string) bool { return strings.HasSuffix(host, "."+domain) }) ||
		slices.ContainsFunc(s.Targets, func(t *hexrv1.Target) bool { return t.GetHost() == host })
}

var (
	keyName     = regexp.MustCompile(`^(\w+?)(_API|_ACCESS|_PERSONAL_ACCESS)?_(KEY|TOKEN)$`)
	scpAddress  = regexp.MustCompile(`^[\w.-]+@([\w.-]+):.*`) // git@github.com:acme/web.git
	apiSuffixes = []string{"_BASE_URL", "_API_BASE", "_API_URL", "_ENDPOINT"}
	// These show that a known service's key is for another server, but not that an unknown key is for an HTTP API.
	serverSuffixes = []string{"_API_BASE_URL", "_API_ENDPOINT", "_ENDPOINT_URL", "_API_HOST", "_SERVER_URL", "_URL", "_URI", "_HOST", "_HOSTNAME"}
)

// ServerVariables returns the variables in which clients look for the service's server. For an unknown service they follow from
// the name of its key, such as ACME_BASE_URL for ACME_API_KEY.
func (s Service) ServerVariables() []string {
	names, suffixes := slices.Clone(s.Base.Variables), apiSuffixes
	if s.Name != "" && !s.PerCustomer() {
		suffixes = slices.Concat(apiSuffixes, serverSuffixes)
	}
	for _, key := range slices.Concat(s.Keys, s.Aliases, []string{s.variable}) {
		if key != s.variable && IsOriginal(s.Keys[0]) && !IsOriginal(key) { // CODEX_BASE_URL says nothing about OPENAI_API_KEY
			continue
		}
		stem := keyName.FindStringSubmatch(key)
		for _, suffix := range suffixes {
			if stem != nil && !slices.Contains(names, stem[1]+suffix) && !slices.Contains(s.Links, stem[1]+suffix) {
				names = append(names, stem[1]+suffix)
			}
		}
	}
	return append(names, s.Servers...)
}

// OtherServer returns a variable that names a server outside the public service, or "".
func (s Service) OtherServer(getenv func(string) string) string {
	if name := s.OwnBase(getenv); name != "" {
		return name
	}
	for _, name := range s.ServerVariables() {
		if _, toService := s.Route(getenv(name)); toService {
			continue
		}
		u, err := url.Parse(strings.ToLower(ServerURL(getenv(name))))
		if err != nil || u.Host != "" && !s.isPage(u.Host) && !s.Owns(strings.TrimPrefix(strings.TrimSuffix(u.Host, ":443"), "www.")) {
			return name
		}
	}
	return ""
}

// HasReseller reports whether a file has a variable such as ACME_ARK_BASE_URL for the key ARK_API_KEY, with a server outside the
// service and no key of its own. A program may send the key to either.
func (s Service) HasReseller(key string, file map[string]string) bool {
	stem := keyName.ReplaceAllString(key, "_$1")
	for name, value := range file {
		seller, suffix, _ := strings.Cut(name, stem)
		if !slices.Contains(apiSuffixes, suffix) || file[seller+"_"+key]+file[seller+stem+"_KEY"]+file[seller+"_API_KEY"] != "" {
			continue
		}
		_, known := Find(func(other Service) bool { return slices.Contains(other.ServerVariables(), name) }) // AZURE_OPENAI_ENDPOINT
		if u, err := url.Parse(value); err == nil && u.Scheme == "https" && !s.Owns(u.Hostname()) && !known {
			return true
		}
	}
	return false
}

func (s Service) isPage(host string) bool {
	return s.Pages != "" && strings.HasSuffix(host, "."+s.Pages)
}

// ServerURL returns the value of a server variable as a URL. Variables such as GH_HOST have no scheme.
func ServerURL(value string) string {
	if value == "" || strings.Contains(value, "://") {
		return value
	}
	return "https://" + scpAddress.ReplaceAllString(value, "$1")
}

// Misdirected returns an error if a key is bound to a public service while a variable names another server or user for it.
// The error doesn't quote the variable, which may hold a password.
func Misdirected(b *hexrv1.Binding, sources ...func(string) string) error {
	s, _ := Find(func(s Service) bool { return s.Name == b.GetService() })
	for _, getenv := range sources {
		if name, host := s.Region(getenv); name != "" && s.User == "" && !(Service{Targets: b.GetTargets()}).Owns(host) {
			broker := s.Name
			if !s.Owns(host) {
				broker = "custom --to " + s.RegionalURL(host)
			}
			return fmt.Errorf("is not bound to %s, which %s names. Put it again with `--broker %s` (that needs the key: see docs/leaving.md)", host, name, broker)
		}
		if name := s.InRegion(b, getenv).OtherServer(getenv); name != "" {
			return fmt.Errorf("is bound to %s, but %s names another server. If the key is for that server, put it again with "+
				"`--broker custom --to URL` or `--broker none` (that needs the key: see docs/leaving.md); "+
				"otherwise unset %[2]s, or `hexrd delete` it if it is stored", s.Targets[0].GetHost(), name)
		}
	}
	return s.checkUser(b, sources)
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
	if err != nil || len(s.Targets) == 0 {
		return "", false
	}
	host := s.Targets[0].GetHost()
	if hostOf(u) == host {
		return "/" + host + u.EscapedPath(), true
	}
	i := strings.Index(u.EscapedPath()+"/", "/"+host+"/")
	if i < 0 || !isFront(u) {
		return "", false
	}
	return u.EscapedPath()[i:], true
}

// hostOf returns a URL's host as presets spell it.
func hostOf(u *url.URL) string {
	return strings.TrimSuffix(strings.TrimSuffix(strings.ToLower(u.Host), ":443"), ".")
}

func isFront(u *url.URL) bool { return u.Hostname() == "127.0.0.1" || u.Hostname() == "localhost" }

// Versioned returns a request's path with the version that some of the host's clients leave out.
func Versioned(host, path string) string {
	endpoint, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	if s, ok := Find(func(s Service) bool { return slices.Contains(s.Unversioned, endpoint) && s.Owns(host) }); ok {
		return s.Targets[0].GetPrefix() + path
	}
	return path
}
