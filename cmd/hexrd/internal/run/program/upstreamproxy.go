package program

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/internal/egress"
)

// findUpstreamProxy reads the shell's proxy, and saves it for nested runs, since the front replaces its variables.
func (f *front) findUpstreamProxy() {
	if outer := f.cfg.Nested.Proxy; outer != "" {
		f.upstreamProxy = egress.Proxy{URL: outer, DNS: true}
		return
	}
	shell := egress.ReadShell()
	if system := f.systemProxy(); system != nil {
		maps.Copy(shell, system)
		f.Shell = f.Shell.With(system)
	}
	var err error
	if f.upstreamProxy, err = shell.Proxy(); err != nil && (f.opts.Proxy.Proxies() || f.opts.Broker == "") {
		f.Say("connecting without your proxy: %v", err)
	}
	if f.upstreamProxy.URL == "" || f.opts.Confined { // it can read that directory, and its nested fronts use this one
		return
	}
	dir, err := f.life.privateDir()
	if err == nil {
		f.Vars[egress.SavedEnv], err = shell.Save(dir)
	}
	if err != nil && f.opts.Proxy.Proxies() {
		f.Say("a nested `hexrd run` will not find your proxy: %v", err)
	}
}

// dropsProxy reports whether --proxy would take an HTTPS proxy from the program, with none to chain through.
func (f *front) dropsProxy() bool {
	return f.upstreamProxy.URL == "" && f.inherits("https_proxy") != ""
}

// inherits returns the value that the program would get without a front, for a variable in lower or upper case.
func (f *front) inherits(name string) string {
	plain, upper := f.plain.Vars, strings.ToUpper(name)
	return cmp.Or(plain[name], plain[upper], f.Shell.Get(name), f.Shell.Get(upper))
}

// noProxy returns the program's NO_PROXY. With --proxy, the front applies the shell's exemptions to HTTPS. The program still
// needs them for its HTTP_PROXY, and keeps them unless the front must see every request.
func (f *front) noProxy() string {
	const local = "127.0.0.1,localhost" // the front itself needs no proxy
	before := f.inherits("no_proxy")
	switch {
	case !f.opts.Proxy.Proxies() && before == "*":
		return before // curl understands it only alone
	case !f.opts.Proxy.Proxies():
	case f.opts.DenyOthers || f.opts.Confined || f.opts.Observer != nil || f.inherits("http_proxy")+f.inherits("all_proxy") == "":
		before = ""
	default:
		before = withoutServices(before, boundServices(f.roles.brokered()))
	}
	return strings.TrimSuffix(local+","+before, ",")
}

// withoutServices removes the entries of a NO_PROXY that some client would apply to one of the services (HOST:PORT).
func withoutServices(noProxy string, services []string) string {
	return strings.Join(slices.DeleteFunc(egress.Entries(noProxy), func(entry string) bool { return Exempts(entry, services) }), ",")
}

// Exempts reports whether some client would apply an entry of NO_PROXY to one of the services (HOST:PORT). Python's requests
// matches any suffix, even within a label.
func Exempts(entry string, services []string) bool {
	entry = egress.HostOf(entry)
	suffix := strings.ToLower(strings.Trim(entry[strings.LastIndex(entry, "*")+1:], "."))
	return suffix == "" || slices.ContainsFunc(services, func(service string) bool {
		return strings.HasSuffix(service, suffix) || strings.Contains(service, suffix+":")
	})
}
