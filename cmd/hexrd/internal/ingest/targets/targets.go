// Package targets reads and prints the targets of a binding. `hexrd put` and the comments of a .env file use the same flags.
package targets

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/pathkey"
	"github.com/hexrdev/hexrd/internal/pgurl"
	"github.com/hexrdev/hexrd/internal/presets"
)

// placeFlags exclude each other.
var placeFlags = []string{"header", "basic", "query", "path"}

// GivenFlags returns the names of the flags of AddFlags that were given.
func GivenFlags(f *pflag.FlagSet) []string {
	return given(f, append([]string{"to", "methods", "also-bearer", "lead"}, placeFlags...))
}

func given(f *pflag.FlagSet, names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !f.Changed(name) })
}

// AddFlags defines the flags that FromFlags reads.
func AddFlags(f *pflag.FlagSet) {
	f.StringArray("to", nil, "https://HOST[:PORT][/PATH] that the broker may send the value to; can be repeated. For postgres: postgresql://ROLE@HOST/DATABASE")
	f.StringSlice("methods", nil, "allowed HTTP methods, such as GET,POST (default: all)")
	f.String("header", "", "header that carries the value, such as 'X-Key: {}' (default: 'Authorization: Bearer {}')")
	f.String("basic", "", "send the value as the Basic authentication password of this user")
	f.String("query", "", "send the value in this URL query parameter")
	f.String("path", "", "send the value in the path segment directly below --to, such as 'bot{}'; '{}' for a webhook, whose whole URL is the value")
	f.Bool("also-bearer", false, "with --header, also send the value as a bearer token, and refuse requests that have another")
	f.Bool("lead", false, "start the placeholder with the key's prefix, such as hf_, and random characters")
}

// FromFlags returns the binding that the flags describe. ForValue completes its lead.
func FromFlags(f *pflag.FlagSet) (*hexrv1.Binding, error) {
	urls, _ := f.GetStringArray("to")
	if len(urls) == 0 {
		return nil, errors.New("name the service with --to https://HOST/PATH")
	}
	if places := given(f, placeFlags); len(places) > 1 {
		return nil, fmt.Errorf("use either --%s or --%s", places[0], places[1])
	}
	b := &hexrv1.Binding{}
	AddLead(f, b)
	for _, u := range urls {
		t, err := ParseURL(u)
		if err != nil {
			return nil, err
		}
		if err := placeValue(f, t); err != nil {
			return nil, err
		}
		t.Methods, _ = f.GetStringSlice("methods")
		b.Targets = append(b.Targets, t)
	}
	return b, nil
}

// AddLead gives a binding a random lead if the flags ask for one.
func AddLead(f *pflag.FlagSet, b *hexrv1.Binding) {
	if lead, _ := f.GetBool("lead"); lead {
		b.Lead = Lead("", b, nil)
	}
}

// ParseURL reads the URL of a service. The node validates its parts.
func ParseURL(text string) (*hexrv1.Target, error) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "https" || u.Host == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return nil, errors.New("--to: use https://HOST[:PORT][/PATH], without user and query")
	}
	t := &hexrv1.Target{Host: strings.ToLower(u.Hostname()), Prefix: strings.TrimSuffix(u.EscapedPath(), "/")}
	if u.Port() != "" {
		port, err := strconv.ParseUint(u.Port(), 10, 16)
		if err != nil || port == 0 {
			return nil, errors.New("--to: the port must be between 1 and 65535")
		}
		t.Port = uint32(port)
	}
	return t, nil
}

var pathSegment = regexp.MustCompile(`^/?([\w.:=@-]*)\{\}$`)

// placeValue sets where in a request the broker puts the value.
func placeValue(f *pflag.FlagSet, t *hexrv1.Target) error {
	t.Place = hexrv1.Place_BEARER
	if header := f.Lookup("header").Value.String(); header != "" {
		name, text, ok := strings.Cut(header, ":")
		before, found := strings.CutSuffix(strings.TrimSpace(text), "{}")
		if !ok || !found {
			return errors.New("--header: use 'NAME: {}', where {} stands for the value; text may come before it")
		}
		t.Place, t.Name, t.Before = hexrv1.Place_HEADER, strings.TrimSpace(name), before
	}
	if user := f.Lookup("basic").Value.String(); user != "" {
		t.Place, t.Name = hexrv1.Place_BASIC, user
	}
	if parameter := f.Lookup("query").Value.String(); parameter != "" {
		t.Place, t.Name = hexrv1.Place_QUERY, parameter
	}
	if f.Changed("path") {
		m := pathSegment.FindStringSubmatch(f.Lookup("path").Value.String())
		if m == nil {
			return errors.New("--path: use one segment that ends with {}, such as 'bot{}'; the segments before it belong in --to")
		}
		t.Place, t.Before = hexrv1.Place_PATH, m[1]
	}
	t.AlsoBearer, _ = f.GetBool("also-bearer")
	if t.AlsoBearer && (t.Place != hexrv1.Place_HEADER || strings.EqualFold(t.Name, "Authorization")) {
		return errors.New("--also-bearer requires a --header other than Authorization")
	}
	return nil
}

// Text shows people where the value may go.
func Text(b *hexrv1.Binding, between string) string {
	if b == nil {
		return "none: agents read it directly"
	}
	var lines []string
	for _, t := range b.GetTargets() {
		if t.GetPlace() == hexrv1.Place_POSTGRES {
			lines = append(lines, pgurl.Text(t)+trustText(t))
			continue
		}
		line := "https://" + t.GetHost()
		if t.GetPort() != 0 {
			line += fmt.Sprint(":", t.GetPort())
		}
		line += pathkey.Pattern(t)
		if len(t.GetMethods()) > 0 {
			line += " " + strings.Join(t.GetMethods(), ",")
		}
		lines = append(lines, line)
	}
	if e := b.GetExchange(); e != nil {
		lines = append(lines, exchangeText(e))
	}
	return strings.Join(lines, between)
}

// Summary is Text for one line. It lists the regions of the first host together, as in https://{us,eu}.api.openai.com/v1.
func Summary(b *hexrv1.Binding, between string) string {
	var regions []string
	for i, t := range b.GetTargets() {
		region, parent, _ := strings.Cut(t.GetHost(), ".")
		global := proto.CloneOf(t)
		if global.Host = parent; i > 0 && proto.Equal(global, b.GetTargets()[0]) {
			regions = append(regions, region)
		}
	}
	if len(regions) < 2 || len(regions) != len(b.GetTargets())-1 {
		return Text(b, between)
	}
	short := proto.CloneOf(b)
	short.Targets = short.GetTargets()[:2]
	short.Targets[1].Host = "{" + strings.Join(regions, ",") + "}." + b.GetTargets()[0].GetHost()
	return Text(short, between)
}

// Reaches reports whether a binding has a target on the server of a base URL.
func Reaches(b *hexrv1.Binding, base string) bool {
	u, err := url.Parse(base)
	return err == nil && u.Scheme == "https" && u.User == nil && slices.ContainsFunc(b.GetTargets(), func(t *hexrv1.Target) bool {
		return strings.EqualFold(u.Hostname(), t.GetHost()) && cmp.Or(u.Port(), "443") == strconv.Itoa(int(cmp.Or(t.GetPort(), 443)))
	})
}

// Database returns the database that a program's URL names, or nil if the binding is not for PostgreSQL.
func Database(b *hexrv1.Binding) *hexrv1.Target {
	if all := b.GetTargets(); len(all) > 0 && all[0].GetPlace() == hexrv1.Place_POSTGRES {
		return all[0]
	}
	return nil
}

// ServiceOf returns the service that a binding names, or else the one whose key belongs in the variable. b may be nil.
func ServiceOf(name string, b *hexrv1.Binding) presets.Service {
	service, found := presets.Find(func(s presets.Service) bool { return s.Name == b.GetService() })
	if !found {
		service, _ = presets.Of(name)
	}
	return service
}
