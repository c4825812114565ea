package targets

import (
	"errors"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

var (
	word   = regexp.MustCompile(`(?:\\'|'[^']*'|"[^"]*"|[^\s'"])+`)
	quoted = regexp.MustCompile(`'([^']*)'|"([^"]*)"|\\(')`) // the last is how shell.Quote writes an apostrophe
	// dnsName is what a node accepts as a host: two or more labels, and no IP address.
	dnsName = regexp.MustCompile(`^([a-z\d][a-z\d-]*\.)+[a-z][a-z\d-]*$`)

	errFlags = errors.New("use only --to, --methods, --lead, --also-bearer, and one of --header, --basic, --query and --path, with straight quotes around values that have spaces")
)

// FromComment returns the binding that a line of flags describes. Quotes group words, and nothing is expanded. An error never
// quotes the line, since somebody may have put the key where {} belongs.
func FromComment(line string) (*hexrv1.Binding, error) {
	if strings.TrimSpace(word.ReplaceAllString(line, "")) != "" {
		return nil, errors.New("a quote is not closed")
	}
	words := word.FindAllString(line, -1)
	for i, w := range words {
		words[i] = quoted.ReplaceAllString(w, "$1$2$3")
	}
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	f.SetOutput(io.Discard)
	AddFlags(f)
	if f.Parse(words) != nil || f.NArg() > 0 || slices.Contains(words, "") {
		return nil, errFlags
	}
	b, err := FromFlags(f)
	for _, t := range b.GetTargets() {
		if !IsHost(t.GetHost()) {
			return nil, errors.New("--to: use a full DNS name, such as api.example.com")
		}
	}
	return b, err
}

// IsHost reports whether a key can be bound to a host.
func IsHost(host string) bool { return dnsName.MatchString(host) }
