package visibility

import (
	"cmp"
	"os"
	"path"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/internal/lazyregexp"
	"github.com/hexrdev/hexrd/internal/pgurl"
	"github.com/hexrdev/hexrd/internal/presets"
)

// Unread stands for a stored value that the caller can't read. It equals no value of a file. As a base URL it counts as
// another server, so a gateway's key is not bound to the public service.
const Unread = "\x00"

// MinWatched is the length from which a value does not match a part of a request by chance.
const MinWatched = 20

// minSendable is the length of the shortest headerValue.
const minSendable = 8

// Variable is what a command knows about a variable. Only Name and Value are required.
type Variable struct {
	Name, Value  string
	Size         uint64            // of an Unread value
	File, Stored map[string]string // the variables that arrive with it, and the agent's other ones
}

// Beside returns the value of another variable.
func (v Variable) Beside(name string) string { return cmp.Or(v.File[name], v.Stored[name]) }

// Kind says what a program does with a variable.
type Kind int

const (
	Key      Kind = iota // sends it to a service, so it can be hidden
	Database             // logs in to PostgreSQL with it
	Local                // signs, encrypts or compares with it, or serves it; a placeholder would fail silently
	Other                // parses it, as it does a URL or a PEM file
	Plain                // reads it as a setting
	Own                  // finds hexrd with it
)

// Verdict is the result of Judge.
type Verdict struct {
	Kind   Kind
	Preset presets.Service // of a Key; without a Name if the service is in doubt
	Unsure bool            // the name fits a Local value too, so only a watched request shows that it is a Key
	InFile bool            // like a Plain value, it is left to the loader of a rewritten file, so that other files can override it
	Reason string          // why hexrd does not recommend `hexrd hide`
}

var (
	localUse = lazyregexp.New(`(?i)SECRET|PASS(WORD|WD|PHRASE|CODE)|(EN|DE)CRYPT|WEBHOOK|(PRIVATE|PUBLIC|LICENSE|SECURITY)_?KEY|^(APP|AUTH|SECURE_AUTH|LOGGED_IN)_KEYS?$|` +
		`(^|[\W_])(SIGN(ING|ER|ATURE)?|HMAC|HASH|JW[TKES]|SESSION|COOKIE|[CX]SRF|NONCE|SALT|PEPPER|SEED|MNEMONIC|T?OTP|` +
		`(FLASK|DJANGO|RAILS|NEXTAUTH|PASETO|TOKEN|CREDS|STORAGE|ACCOUNT|WALLET)_KEY|` + // signs
		`ENC|CRYPTO?|CIPHER|AES|IV|RSA|FERNET|MASTER|GPG|PGP|SSH|TLS|SSL|VAPID|` + // encrypts
		`(PG)?PASS|PWD|PIN|VERIFY|VERIFICATION|VALIDATION|SHARED|CRON|INBOUND|INCOMING)([\W_\d]|$)`) // is compared
	// A key that names no service is often the one that the program expects from its own callers.
	ownKey  = lazyregexp.New(`(?i)^((X|MY|API|APP|AUTH|ACCESS|ADMIN|BEARER|INTERNAL|SERVER|SERVICE|BACKEND|MCP|METRICS)_)+(API)?(KEY|TOKEN)(_?\d+)?$`)
	awsName = lazyregexp.New(`^AWS_(ACCESS_KEY_ID|SECRET_ACCESS_KEY|SESSION_TOKEN)$`)
	// These apply only to an Unread value.
	databaseName = lazyregexp.New(`(?i)(DATABASE|POSTGRES\w*|(^|_)(DB|PG))_(UR[LI]|DSN)`)
	addressName  = lazyregexp.New(`(?i)(UR[LI]|DSN|HOOK)$`)

	headerValue = lazyregexp.New(`^[!-~][ -~]{6,}[!-~]$`)
	plainWord   = lazyregexp.New(`^([A-Za-z][a-z]*|[A-Z]+)$`)
)

// Judge decides what a variable is, for imports, `hexrd put`, `hexrd hide` and the console.
func Judge(v Variable) Verdict {
	const forBrowsers = "the program gives it to browsers"
	name := strings.ReplaceAll(v.Name, "-", "_")
	name = strings.TrimPrefix(strings.TrimPrefix(name, "secrets/"), "shared/") // such a folder says nothing about its contents
	unread := v.Value == Unread
	setting := !unread && isSetting(v.Name, v.Value)
	address := strings.Contains(v.Value, "://") || unread && addressName.MatchString(name)
	switch {
	case environ.IsOwn(v.Name):
		return Verdict{Kind: Own, Reason: "`hexrd run` chooses the cluster and the agent"}
	case setting && v.Value != "" && browserName.MatchString(name) && accountToken.MatchString(name):
		return Verdict{Kind: Local, InFile: true, Reason: forBrowsers}
	case setting:
		return Verdict{Kind: Plain, Reason: "it looks like no credential"}
	case browserName.MatchString(name):
		return Verdict{Kind: Local, Reason: forBrowsers}
	case awsName.MatchString(name):
		return Verdict{Kind: Local, Reason: "the program signs with it; `hexrd cloud put` needs no key"}
	case pgurl.Is(v.Value), unread && databaseName.MatchString(name):
		return Verdict{Kind: Database, Reason: "for PostgreSQL, use `hexrd put --broker postgres`"}
	case address && strings.Contains(strings.ToUpper(name), "HOOK") && (unread || strings.HasPrefix(v.Value, "https://")):
		return Verdict{Kind: Key} // its last segment can be hidden
	case address:
		return Verdict{Kind: Other, Reason: "not an HTTP key: the program needs the value"}
	case isLocal(name) && isLocal(strings.Replace(name, "_SECRET_KEY", "_KEY", 1)): // CLERK_SECRET_KEY is only sent
		return Verdict{Kind: Local, Reason: "the program may need the value to sign, encrypt, compare or log in"}
	case !unread && !IsSendable(v.Value), 0 < v.Size && v.Size < minSendable:
		return Verdict{Kind: Other, Reason: "not an HTTP key: too short, or not one line of ASCII"}
	}
	if IsWord(v.Value) {
		return Verdict{Kind: Other, Reason: WordRule}
	}
	verdict := Verdict{Kind: Key, Preset: presets.Service{}.In(v.Name), Unsure: isLocal(name)}
	if service, known := v.preset(); known && !verdict.Unsure && !v.isRerouted(service) {
		verdict.Preset = service
	} else if size := cmp.Or(v.Size, uint64(len(strings.TrimPrefix(v.Value, Unread)))); size > 0 && size < MinWatched {
		verdict.Reason = "too short for `hexrd hide`; name its target in a `# hexrd:` comment"
	}
	return verdict
}

// KnownService returns the service whose key a secret probably is, in any folder. Its Name is empty if there is none.
// It is less strict than Judge, so it is only good for asking the user.
func KnownService(v Variable) presets.Service {
	v.Name = path.Base(v.Name)
	verdict := Judge(v)
	if issuer, prefixed := presets.Issuer(v.Value); verdict.Preset.Name == "" && verdict.Kind == Key && prefixed {
		return issuer
	}
	return verdict.Preset
}

// IsSendable predicts whether a node accepts a value for brokers.
func IsSendable(value string) bool {
	return len(value) <= 8<<10 && headerValue.MatchString(value) && !strings.Contains(value, hexrv1.PlaceholderMark)
}

// WordRule says why hexrd hides no value for which IsWord is true.
const WordRule = "it is a plain word, which the broker would mask in the service's answers"

// IsWord reports whether an HTTP key could occur in ordinary text, as the dummy key of a gateway can.
func IsWord(value string) bool { return len(value) < 16 && plainWord.MatchString(value) }

// IsUsedLocally reports whether a variable's name shows that the program computes with its value, or gives it to browsers.
func IsUsedLocally(name string) bool {
	return browserName.MatchString(name) || isLocal(name) && localUse.MatchString(strings.Replace(name, "_SECRET_KEY", "_KEY", 1))
}

func isLocal(name string) bool {
	_, known := presets.Of(name)
	return !known && (localUse.MatchString(name) || ownKey.MatchString(name))
}

// preset returns the service whose key a variable holds, by its name or else by its format.
func (v Variable) preset() (_ presets.Service, known bool) {
	inFile := func(name string) string { return v.File[name] }
	service, named := presets.Of(v.Name)
	issuer, prefixed := presets.Issuer(v.Value)
	sharer, shared := presets.Find(func(s presets.Service) bool { return s.Shared == v.Name && v.Value == v.File[s.Keys[0]] })
	switch {
	case shared:
		return sharer, true
	case !named:
		return issuer.In(v.Name), issuer.HasFormat(v.Value) && issuer.In(v.Name).OtherServer(inFile) == ""
	case slices.Contains(service.Ambiguous, v.Name):
		return service, service.HasFormat(v.Value)
	case prefixed && issuer.Name != service.Name: // such as OpenRouter's key for OpenAI's client, whose base URL may be in the code
		return service, service.OtherServer(inFile) != ""
	}
	return service.WithUser(inFile), true
}

// isRerouted reports whether another variable may send a service's key to a host that hexrd can't predict.
func (v Variable) isRerouted(service presets.Service) bool {
	isSet := func(name string) bool { return v.Beside(name)+os.Getenv(name) != "" }
	return slices.ContainsFunc(service.Reroutes, isSet) || service.HasReseller(v.Name, v.File)
}
