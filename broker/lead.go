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

// randomEnd returns the random part of the lead that a text ends with, or "".
func randomEnd(text string) string {
	if end := text[max(0, len(text)-leadEnd):]; len(end) == leadEnd && strings.Trim(end, "0123456789abcdef") == "" {
		return end
	}
	return ""
}

// beforeMarks returns what precedes each placeholder in the texts.
func beforeMarks(texts []string) (all []string) {
	for _, text := range texts {
		if strings.Contains(text, hexrv1.PlaceholderMark) {
			parts := strings.Split(text, hexrv1.PlaceholderMark)
			all = append(all, parts[:len(parts)-1]...)
		}
	}
	return all
}

// anyHasLead reports whether a placeholder in the texts follows the end of the lead.
func anyHasLead(texts []string, lead string) bool {
	lead = lead[strings.LastIndex(lead, "/")+1:] // a webhook's lead starts with its URL
	lead = lead[max(0, len(lead)-leadEnd):]
	return slices.ContainsFunc(beforeMarks(texts), func(before string) bool {
		return subtle.ConstantTimeCompare([]byte(before[max(0, len(before)-len(lead)):]), []byte(lead)) == 1
	})
}

// textsOf returns the decoded parts of a request that can name a secret.
func textsOf(r *http.Request) []string {
	texts := []string{r.URL.Path, decodeField(r.URL.RawQuery)}
	for _, values := range r.Header {
		for _, value := range values {
			texts = append(texts, decodeBasic(value))
		}
	}
	return texts
}

// checkStale refuses a request whose placeholder has another random lead than the stored key. An import gives each different key
// a new lead, so such a placeholder stands for another key. stored comes with the cluster's decision, so it is always current.
func checkStale(r *http.Request, path, stored string) error {
	if randomEnd(stored) == "" {
		return nil
	}
	texts := textsOf(r)
	hasRandomLead := slices.ContainsFunc(beforeMarks(texts), func(before string) bool { return randomEnd(before) != "" })
	if !hasRandomLead || anyHasLead(texts, stored) {
		return nil
	}
	return &client.Error{Code: codes.PermissionDenied, Reason: "STALE_PLACEHOLDER",
		Message: fmt.Sprintf("the placeholder stands for another key than the one that is now stored as %s, so the request was not sent. "+
			"Restart the program. If it has loaded another environment's file, run it with that agent's --as. "+
			"Otherwise it has an old copy of the placeholder: make it read the variable that `hexrd run` sets", path)}
}
