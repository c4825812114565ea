package visibility

import (
	"regexp"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/presets"
)

var (
	localUse = regexp.MustCompile(`(?i)SECRET|PASS(WORD|WD|PHRASE|CODE)|(EN|DE)CRYPT|WEBHOOK|(PRIVATE|PUBLIC|LICENSE|SECURITY)_?KEY|^(APP|AUTH|SECURE_AUTH|LOGGED_IN)_KEYS?$|` +
		`(^|[\W_])(SIGN(ING|ER|ATURE)?|HMAC|HASH|JW[TKES]|SESSION|COOKIE|[CX]SRF|NONCE|SALT|PEPPER|SEED|MNEMONIC|T?OTP|` +
		`(FLASK|DJANGO|RAILS|NEXTAUTH|PASETO|TOKEN|CREDS|STORAGE|ACCOUNT|WALLET)_KEY|` + // signs
		`ENC|CRYPTO?|CIPHER|AES|RSA|FERNET|MASTER|GPG|PGP|SSH|TLS|SSL|VAPID|` + // encrypts
		`(PG)?PASS|PWD|PIN|VERIFY|VERIFICATION|VALIDATION|SHARED|CRON|INBOUND|INCOMING)([\W_\d]|$)`) // is compared
	apiKey = regexp.MustCompile(`(?i)(API_?KEY|_(API)?TOKEN|_PAT)(_?\d+)?$`) // a bare _KEY is as often one that signs
	// A key that names no service is often the one that the program expects from its own callers.
	ownKey = regexp.MustCompile(`(?i)^((X|MY|API|APP|AUTH|ACCESS|ADMIN|BEARER|INTERNAL|SERVER|SERVICE|BACKEND|MCP|METRICS)_)+(API)?(KEY|TOKEN)(_?\d+)?$`)
)

// MayBeUsedLocally reports whether a secret's name suggests that a program signs, encrypts or compares with it. If it were hidden,
// the program would do that with the placeholder, which anybody can guess.
func MayBeUsedLocally(secret string) bool {
	name := strings.ReplaceAll(secret, "-", "_")
	name = strings.TrimPrefix(strings.TrimPrefix(name, "secrets/"), "shared/") // such a folder says nothing about its contents
	_, known := presets.Of(name)
	return !known && (localUse.MatchString(name) || ownKey.MatchString(name))
}

// IsAPIKey reports whether a variable is named like a key that a program only sends to a service. In doubt it says no.
func IsAPIKey(name string) bool {
	_, known := presets.Of(name)
	return known || apiKey.MatchString(name) && !MayBeUsedLocally(name)
}

// HidingWarning returns what a user who gives a secret this binding should know, or "".
func HidingWarning(secret string, b *hexrv1.Binding) string {
	if slices.ContainsFunc(b.GetTargets(), isNeon) {
		return "warning: Neon's HTTP and WebSocket driver (@neondatabase/serverless, @vercel/postgres) can't use the hidden " + secret + ". " +
			"Use a TCP driver such as pg, or put the URL again with --broker none"
	}
	isLogin := func(t *hexrv1.Target) bool { return t.GetPlace() == hexrv1.Place_POSTGRES }
	if len(b.GetTargets()) == 0 || b.GetExchange() != nil || slices.ContainsFunc(b.GetTargets(), isLogin) || !MayBeUsedLocally(secret) {
		return ""
	}
	risk := " that anybody can guess"
	if b.GetLead() != "" {
		risk = ", and gets wrong results"
	}
	return "warning: if a program signs, encrypts or compares with " + secret + ", it now does so with a placeholder" + risk + ". " +
		"In that case, put the value again with --broker none"
}

func isNeon(t *hexrv1.Target) bool {
	return t.GetPlace() == hexrv1.Place_POSTGRES && strings.HasSuffix(t.GetHost(), ".neon.tech")
}
