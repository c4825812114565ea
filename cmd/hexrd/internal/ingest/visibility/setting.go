package visibility

import (
	"net/mail"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/hexrdev/hexrd/internal/lazyregexp"
	"github.com/hexrdev/hexrd/internal/presets"
)

// maxSetting is the most characters in a setting. As a repeat count in plainValue, it would slow every start of hexrd.
const maxSetting = 200

// askTheUser is what LibreChat expects in a key's variable if each user brings their own key.
const askTheUser = "user_provided"

var (
	variableName = lazyregexp.New(`^[A-Z][A-Z\d_]*$`)
	secretName   = lazyregexp.New(`(?i)KEY|SECRET|PASS|PWD|CRED|PRIVATE|BEARER|COOKIE|HOOK|MNEMONIC|AUTHORIZATION|` +
		`(TOKEN|AUTH)(_|\d|$)|(^|_)(PAT|PIN|PW|PSK|SK|DSN|SALT|PEPPER|SEED|JWT|T?OTP|HEADERS?)(_|\d|$)`)
	// The last word says what a variable holds, as in TOKEN_URL.
	settingName = lazyregexp.New(`_(UR[LI]|ENDPOINT|HOST|PORT|DOMAIN|PATH|FILE|DIR|BUCKET|REGION|EMAIL|(USER)?NAME|MODEL?|PROVIDER|TYPE|` +
		`ALGORITHM|ISSUER|AUDIENCE|ENABLED|LIMIT|LENGTH|TTL|TIMEOUT|EXPIRY|SECONDS|MINUTES|HOURS|DAYS)$`)
	// These look random, but open nothing. APP_ID is missing because it is the key at some services.
	identifierName = lazyregexp.New(`(^|_)((CLIENT|TENANT|PROJECT|ORG|ORGANIZATION|ACCOUNT|WORKSPACE|TEAM|GROUP|USER|CHANNEL|CHAT|GUILD|` +
		`ENGINE|CSE|DATABASE|PRICE|PRODUCT|VOICE|MODEL|ASSISTANT)_ID|(PUBLIC|PUBLISHABLE)_KEY)$`)
	// A web framework copies these into the code that it serves.
	browserName = lazyregexp.New(`^((NEXT|EXPO|NUXT)_PUBLIC|VITE|REACT_APP)_`)
	neverPublic = lazyregexp.New(`SECRET|PASSWORD|PRIVATE|SERVICE_ROLE`)
	// These open a developer's account. The access tokens of other services, such as Mapbox, are made for browsers.
	accountToken = lazyregexp.New(`_(VERCEL|NETLIFY|GITHUB|GITLAB|SUPABASE|CLOUDFLARE|SENTRY|NPM|PERSONAL)_((ACCESS|API|AUTH)_)?TOKEN$`)

	// Words, numbers and paths.
	plainValue = lazyregexp.New(`^[\pL\d ,.:/\\_~*#-]*$`)
	// What a random generator writes: a long run, letters and digits that alternate, or a UUID.
	randomPart = lazyregexp.New(`[A-Za-z\d]{20}|\d{10}|([A-Za-z]+\d+){3}|([a-z]+[A-Z]+){4}|[[:xdigit:]]{8}-[[:xdigit:]]{4}-|^[sp]k[-_]`)
)

// isSetting reports whether a variable is public by design, or looks like no credential. In doubt it says no.
func isSetting(name, value string) bool {
	if !variableName.MatchString(name) {
		return false
	}
	if slices.Contains([]string{"", "true", "false", "yes", "no", "on", "off", askTheUser}, strings.ToLower(value)) {
		return true
	}
	if identifierName.MatchString(name) || browserName.MatchString(name) && !neverPublic.MatchString(name) {
		return !isMisplacedSecret(name, value)
	}
	if secretName.MatchString(name) && (!settingName.MatchString(name) || strings.Contains(name, "HOOK")) { // a webhook's URL is its key
		return false
	}
	return utf8.RuneCountInString(value) <= maxSetting && (isPlain(value) || isPlainURL(value) || isEmail(name, value))
}

// HasSecretName reports whether a variable or field is named like a credential.
func HasSecretName(name string) bool { return secretName.MatchString(name) }

// isMisplacedSecret reports whether a variable with a public name holds a known service's key, or a URL with a password.
func isMisplacedSecret(name, value string) bool {
	_, named := presets.Of(browserName().ReplaceAllString(name, ""))
	_, issued := presets.Issuer(value)
	u, err := url.Parse(value)
	return named || issued && !isPlain(value) || err == nil && hasPassword(u)
}

func hasPassword(u *url.URL) bool {
	_, set := u.User.Password()
	return set
}

func isPlain(text string) bool { return plainValue.MatchString(text) && !randomPart.MatchString(text) }

// isPlainURL reports whether a URL has no credential. Its host may look random, as those of managed services do.
func isPlainURL(value string) bool {
	u, err := url.Parse(value)
	if err != nil || u.Host == "" || strings.ContainsAny(u.Host, ";,=") || hasPassword(u) {
		return false
	}
	if u.User != nil && !strings.HasPrefix(u.Scheme, "postgres") && !strings.HasPrefix(u.Scheme, "mysql") { // elsewhere, a lone user is often a token
		return false
	}
	query, err := url.ParseQuery(u.RawQuery)
	for field, values := range query {
		if secretName.MatchString(field) || slices.Contains([]string{"sig", "signature", "code"}, strings.ToLower(field)) || !isPlain(field+" "+strings.Join(values, " ")) {
			return false
		}
	}
	return err == nil && isPlain(u.Path) && isPlain(u.Fragment)
}

func isEmail(name, value string) bool {
	_, err := mail.ParseAddress(strings.TrimPrefix(value, "mailto:"))
	return err == nil && (strings.Contains(name, "MAIL") || strings.HasSuffix(name, "_USERNAME"))
}
