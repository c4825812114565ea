package broker

import (
	"crypto/subtle"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
)

// leadEnd is the length of a lead's random part. Clients may parse or drop the public prefix before it.
const leadEnd = 32

// RequireLeads makes the tunnels refuse a placeholder in a URL that lacks the lead of its secret's binding. Otherwise any page that
// the program fetches could use the key, by redirecting to a URL with hexr~NAME. bindings are by the secret's path, and refused, if set, is told
// of each refusal, possibly concurrently. Call it before the front serves.
func (t *Tunnels) RequireLeads(bindings map[string]*hexrv1.Binding, refused func(message string)) {
	t.leads = requiredLeads{bindings, refused}
}

type requiredLeads struct {
	bindings map[string]*hexrv1.Binding
	refused  func(message string)
}

// check passes a role's placeholder, whose path has no binding here: its tag is as hard to guess as a lead.
func (l requiredLeads) check(r *http.Request) error {
	for _, path := range secretsOf(r) {
		if b := l.bindings[path]; b.GetLead() != "" && mayBeGuessed(r, b) {
			message := fmt.Sprintf("refused a URL with only the guessable end of the placeholder for %s, as in a redirect from a web page. "+
				"Send the variable's whole value, or allow such URLs with `hexrd run --allow-guessable %[1]s`", path)
			if l.refused != nil {
				l.refused(message)
			}
			return &client.Error{Code: codes.PermissionDenied, Reason: "NO_LEAD", Message: message}
		}
	}
	return nil
}

// mayBeGuessed reports whether a request has placeholders only in what a URL decides, and none of them with the binding's lead.
// Clients fill two headers from URLs: Referer, and Basic credentials from https://USER:PASSWORD@HOST. The latter count as the
// program's own if the service takes its key there.
func mayBeGuessed(r *http.Request, b *hexrv1.Binding) bool {
	takesBasic := slices.ContainsFunc(b.GetTargets(), func(t *hexrv1.Target) bool { return t.GetPlace() == hexrv1.Place_BASIC })
	fromURL := []string{r.RequestURI, r.URL.Path, decodeField(r.URL.RawQuery)}
	for name, values := range r.Header {
		for _, value := range values {
			if text := decodeBasic(value); name == "Referer" || text != value && !takesBasic {
				fromURL = append(fromURL, text)
			} else if len(secretsIn(text)) > 0 {
				return false
			}
		}
	}
	return !slices.ContainsFunc(fromURL, func(text string) bool { return hasLead(text, b.GetLead()) })
}

// hasLead reports whether a placeholder in the text follows the end of the lead.
func hasLead(text, lead string) bool {
	lead = lead[strings.LastIndex(lead, "/")+1:] // a webhook's lead starts with its URL
	lead = lead[max(0, len(lead)-leadEnd):]
	parts := strings.Split(text, hexrv1.PlaceholderMark)
	return slices.ContainsFunc(parts[:len(parts)-1], func(before string) bool {
		return subtle.ConstantTimeCompare([]byte(before[max(0, len(before)-len(lead)):]), []byte(lead)) == 1
	})
}
