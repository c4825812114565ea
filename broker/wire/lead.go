package wire

import (
	"crypto/subtle"
	"net/http"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// leadEnd is the length of a lead's random part. Clients may parse or drop the public prefix before it.
const leadEnd = 32

// RandomEnd returns the random part of the lead that a text ends with, or "".
func RandomEnd(text string) string {
	if end := text[max(0, len(text)-leadEnd):]; len(end) == leadEnd && strings.Trim(end, "0123456789abcdef") == "" {
		return end
	}
	return ""
}

// LeadsOf returns what precedes each placeholder for the secret at path in the texts.
func LeadsOf(texts []string, path string) (all []string) {
	want := Placeholder(path)
	for _, text := range texts {
		for at := 0; ; {
			i := strings.Index(text[at:], hexrv1.PlaceholderMark)
			if i < 0 {
				break
			}
			start := at + i
			at = len(text) - len(strings.TrimLeft(text[start:], placeholderChars))
			if name, _, _ := strings.Cut(text[start:at], "~~"); name == want { // without a role's tag
				all = append(all, text[:start])
			}
		}
	}
	return all
}

// AnyHasLead reports whether a placeholder for the secret at path follows the end of the lead in one of the texts.
func AnyHasLead(texts []string, path, lead string) bool {
	lead = lead[strings.LastIndex(lead, "/")+1:] // a webhook's lead starts with its URL
	lead = lead[max(0, len(lead)-leadEnd):]
	return slices.ContainsFunc(LeadsOf(texts, path), func(before string) bool {
		return subtle.ConstantTimeCompare([]byte(before[max(0, len(before)-len(lead)):]), []byte(lead)) == 1
	})
}

// TextsOf returns the decoded parts of a request that can name a secret.
func TextsOf(r *http.Request) []string {
	texts := []string{r.URL.Path, DecodeField(r.URL.RawQuery)}
	for _, values := range r.Header {
		for _, value := range values {
			texts = append(texts, DecodeBasic(value))
		}
	}
	return texts
}
