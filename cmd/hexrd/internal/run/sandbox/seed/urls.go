package seed

import (
	"strings"

	"github.com/hexrdev/hexrd/internal/lazyregexp"
)

var (
	login = lazyregexp.New(`\w*://[^/\s]*@`)
	// A wildcard or a variable is no password.
	onlyUser = lazyregexp.New(`^[^:]*(:\*|:\$\{?[A-Z_]+\}?)?@$`)
	// In other schemes, such as https, a token can take the user's place.
	userScheme = lazyregexp.New(`^(postgres(ql)?|mysql|mariadb|mongodb|ssh|sftp)$`)
	plainUser  = lazyregexp.New(`^[A-Za-z*][a-z_.*-]{0,18}\d{0,4}[:@]`)

	indexURL = lazyregexp.New(`^\s*([\w-]+=)?https?://`)
	urlPath  = lazyregexp.New(`(https?://[^/?#\s]+)\S*`)
)

// withoutLogins removes the logins from a text's URLs, except for user names. With inAnyScheme, a word such as ann or deploy2
// counts as a name even where a token could be.
func withoutLogins(text string, inAnyScheme bool) string {
	return login().ReplaceAllStringFunc(text, func(found string) string {
		scheme, user, _ := strings.Cut(found, "://")
		isRedisPassword := strings.HasPrefix(scheme, "redis") && !strings.Contains(user, ":") && user != "*@"
		readsLikeName := inAnyScheme && plainUser.MatchString(user) && !isRedisPassword
		isName := readsLikeName || userScheme.MatchString(scheme)
		if isName && onlyUser.MatchString(user) {
			return found
		}
		return scheme + "://"
	})
}

// withoutKeysInPaths cuts each URL that may hold a credential down to its host.
func withoutKeysInPaths(text string) string {
	return urlPath().ReplaceAllStringFunc(text, func(url string) string {
		if mayHoldCredential(url) {
			return urlPath().ReplaceAllString(url, "$1/")
		}
		return url
	})
}
