package wire

import (
	"encoding/base64"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
)

// Placeholder is what a program has in place of the value of the secret at path. It may stand in headers,
// Basic credentials and URLs, and may have text before it.
func Placeholder(path string) string {
	return hexrv1.PlaceholderMark + strings.ReplaceAll(path, "/", "~")
}

// placeholderChars are those of a placeholder, from its mark to the end of a role's tag.
const placeholderChars = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._~-"

var Placeholders = regexp.MustCompile(hexrv1.PlaceholderMark + "[" + placeholderChars + "]+")

// SecretsIn returns the paths of the secrets whose placeholders a text holds.
func SecretsIn(text string) (paths []string) {
	for _, p := range Placeholders.FindAllString(text, -1) {
		paths = append(paths, strings.ReplaceAll(strings.TrimPrefix(p, hexrv1.PlaceholderMark), "~", "/"))
	}
	return paths
}

// SecretsInHeader also looks into Basic credentials.
func SecretsInHeader(value string) []string { return SecretsIn(DecodeBasic(value)) }

// DecodeBasic returns USER:PASSWORD for Basic credentials, and any other header value unchanged.
func DecodeBasic(value string) string {
	if scheme, encoded, ok := strings.Cut(value, " "); ok && strings.EqualFold(scheme, "Basic") {
		if decoded, err := base64.StdEncoding.DecodeString(strings.TrimSpace(encoded)); err == nil {
			value = string(decoded)
		}
	}
	return value
}

// SecretsInField looks into NAME=VALUE of a query.
func SecretsInField(field string) []string { return SecretsIn(DecodeField(field)) }

func DecodeField(field string) string {
	decoded, err := url.QueryUnescape(field)
	if err != nil {
		return field
	}
	return decoded
}

var (
	ErrNoPlaceholder = &client.Error{Code: codes.InvalidArgument, Reason: "NO_PLACEHOLDER",
		Message: "the request has no placeholder in a header, a query parameter or its path: send the variable that `hexrd run` sets, such as $OPENAI_API_KEY, as the key. " +
			"Check that a .env file does not override it"}
	// ErrNoCredentials makes git try again with its credentials. After a second 401 it would erase those that it has stored.
	ErrNoCredentials = &client.Error{Code: codes.Unauthenticated, Reason: ErrNoPlaceholder.Reason, Message: ErrNoPlaceholder.Message}
)

// SecretsOf returns the paths of the secrets that a request names. Its URL's path counts only if no header or query field names
// one, since a file at a service may be named like a placeholder.
func SecretsOf(r *http.Request) []string {
	if paths := SecretsInFields(r); len(paths) > 0 {
		return paths
	}
	return slices.Compact(SecretsIn(r.URL.Path))
}

// SecretsInFields returns the paths that the headers and the query of a request name, each once. It never
// looks into the body.
func SecretsInFields(r *http.Request) []string {
	var paths []string
	for _, values := range r.Header {
		for _, v := range values {
			paths = append(paths, SecretsInHeader(v)...)
		}
	}
	for field := range strings.SplitSeq(r.URL.RawQuery, "&") {
		paths = append(paths, SecretsInField(field)...)
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// KeyHeaders and keyFields are where services take credentials. The secret is to be the only one: an
// injected prompt may bring an attacker's key, to send your data to the attacker's account.
var (
	KeyHeaders = []string{"Authorization", "Cookie", "X-Api-Key", "Api-Key", "X-Goog-Api-Key", "X-Subscription-Token", "Private-Token", "Job-Token", "Deploy-Token"}
	keyFields  = map[string][]string{ // by domain, since elsewhere such a field may mean something else
		"googleapis.com": {"key", "$key", "access_token", "$access_token", "oauth_token", "$oauth_token", "$httpHeaders", "$httpMethod"},
		"gitlab.com":     {"private_token", "access_token", "job_token"},
		"slack.com":      {"token"},
	}
)

func IsKeyField(host, name string) bool {
	for domain, fields := range keyFields {
		if strings.HasSuffix("."+host, "."+domain) && slices.Contains(fields, name) {
			return true
		}
	}
	return false
}

// HoldsKey reports whether a header names a secret, or has a key in the form in which browsers give it to OpenAI when they
// open a WebSocket.
func HoldsKey(value string) bool {
	return len(SecretsInHeader(value)) > 0 || strings.Contains(value, "openai-insecure-api-key.")
}
