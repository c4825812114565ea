package seed

import (
	"strings"

	"github.com/hexrdev/hexrd/internal/lazyregexp"
)

var (
	login = lazyregexp.New(`\w*://[^/\s]*@`)
	// A wildcard or a variable is no password.
	onlyUser = lazyregexp.New(`^[^:]*(:\*|:\$\{?[A-Z_]+\}?)?@$`)
	// In other schemes, such as https, a token can take the user's place. In Redis's URLs, a password does.
	userScheme = lazyregexp.New(`^(postgres(ql)?|mysql|mariadb|mongodb|ssh|sftp)$`)

	indexURL = lazyregexp.New(`^\s*([\w-]+=)?https?://`)
	urlPath  = lazyregexp.New(`(://[^/?#\s]+)\S*`)
)

// withoutLogins removes the logins from a text's URLs, except for plain user names. keepDoubtful keeps a name that could be a short token.
func withoutLogins(text string, keepDoubtful bool) string {
	return login().ReplaceAllStringFunc(text, func(found string) string {
		scheme, user, _ := strings.Cut(found, "://")
		isSecret := !onlyUser.MatchString(user) || mixed.MatchString(longWord().FindString(user)) || strings.HasPrefix(scheme, "redis")
		isName := keepDoubtful || userScheme.MatchString(scheme)
		if isName && !isSecret {
			return found
		}
		return scheme + "://"
	})
}
