package front

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/presets"
)

// URLRule says when the front accepts a key's placeholder in a URL. Any page that the program fetches can redirect it to a URL with
// hexr~NAME. The zero value accepts none.
type URLRule struct {
	// Targets are those of the key's binding. A placeholder without a lead may stand where they or the host's preset send keys.
	Targets []*hexrv1.Target
	// Lead is the random lead that the program got, if any. With it, the placeholder may stand anywhere. The proxy then requires it.
	Lead string
	// Guessable accepts the placeholder anywhere.
	Guessable bool
}

// urlRules are by the secret's path. If they are nil, the front checks no URL.
type urlRules map[string]URLRule

// entrance is how a request reached the front.
type entrance int

const (
	viaProxy   entrance = iota
	viaBaseURL          // which has a password that a web page cannot guess
)

// check refuses a request to a host if a web page could have chosen its placeholder.
func (rules urlRules) check(r *http.Request, host string, via entrance) error {
	if rules == nil {
		return nil
	}
	host, _, _ = strings.Cut(strings.ToLower(host), ":")
	for _, named := range wire.SecretsOf(r) {
		path, tag, _ := strings.Cut(named, "//")
		rule := rules[path]
		texts, onlyInURL := textsFromURL(r, path, rule.takesBasic(host))
		switch {
		case !onlyInURL, rule.Guessable, tag != "": // a role's tag is as hard to guess as a lead, and route checks it
		case rule.Lead != "" && wire.AnyHasLead(texts, path, rule.Lead):
		case (rule.Lead == "" || via == viaBaseURL) && rule.isInPlace(r, host, path):
		default:
			return rules.refusal(path)
		}
	}
	return nil
}

// refusal names only the program's keys, since a web page may have chosen the path.
func (rules urlRules) refusal(path string) error {
	rule, known := rules[path]
	remedy := "Send the placeholder in a header"
	if rule.Lead != "" {
		remedy = "Send the variable's whole value"
	}
	message := fmt.Sprintf("refused a URL with a guessable placeholder for %s, as in a redirect from a web page. "+
		"%s, or allow such URLs with `hexrd run --allow-guessable %[1]s`", path, remedy)
	if !known {
		message = "refused a URL with a placeholder for none of this run's keys, as in a redirect from a web page. If the key is new, restart the program"
	}
	return &client.Error{Code: codes.PermissionDenied, Reason: "NO_LEAD", Message: message}
}

// takesBasic reports whether the key's clients send it as Basic credentials. For a key with a lead, only its binding counts.
func (rule URLRule) takesBasic(host string) bool {
	return rule.Lead == "" && presetAt(host).AlsoBasic ||
		slices.ContainsFunc(rule.Targets, func(t *hexrv1.Target) bool { return t.GetPlace() == hexrv1.Place_BASIC })
}

// isInPlace reports whether a URL has the secret's placeholder in the path or the query parameter in which the host takes the key.
func (rule URLRule) isInPlace(r *http.Request, host, path string) bool {
	inParameter := func(name string) bool { return wire.Names(r.URL.Query().Get(name), path) }
	return slices.ContainsFunc(rule.Targets, func(t *hexrv1.Target) bool {
		switch {
		case t.GetHost() != host:
			return false
		case t.GetPlace() == hexrv1.Place_PATH:
			return wire.Names(r.URL.Path, path)
		case t.GetPlace() == hexrv1.Place_QUERY && inParameter(t.GetName()):
			return true
		}
		return slices.ContainsFunc(presetAt(host).AlsoQuery, inParameter)
	})
}

// presetAt returns the zero Service for an unknown host.
func presetAt(host string) presets.Service {
	service, _ := presets.Find(func(s presets.Service) bool { return s.Owns(host) })
	return service
}

// textsFromURL returns the parts of a request that a URL decides, if no other part names the secret at path. Another key's
// header proves nothing, since clients keep their headers when they follow a redirect. Clients fill two headers from URLs: Referer,
// and Basic credentials from https://USER:PASSWORD@HOST. The latter count as the program's own if takesBasic is set.
func textsFromURL(r *http.Request, path string, takesBasic bool) (texts []string, onlyInURL bool) {
	texts = []string{r.RequestURI, r.URL.Path, wire.DecodeField(r.URL.RawQuery)}
	for name, values := range r.Header {
		for _, value := range values {
			if text := wire.DecodeBasic(value); name == "Referer" || text != value && !takesBasic {
				texts = append(texts, text)
			} else if wire.Names(text, path) {
				return nil, false
			}
		}
	}
	return texts, true
}
