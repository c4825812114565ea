package caller

import (
	"encoding/base64"
	"encoding/json"
	"os"
	"slices"
	"strings"

	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/internal/lazyregexp"
	"github.com/hexrdev/hexrd/internal/textfile"
)

var (
	// identityName matches the variables from which hexrd and its SDKs take an identity.
	identityName = lazyregexp.New(`^(HEXR_.*|HEXRD_(SOCKET|CERT|KEY|TOKEN_FILE|UNSEAL|CONFIG)|` +
		client.SocketEnv + `|ACTIONS_ID_TOKEN_REQUEST_(URL|TOKEN))$`)
	// credentialName matches the variables with which CI jobs and Vault's clients log in.
	credentialName = lazyregexp.New(`^(ID_TOKEN|(VAULT|BAO)_(TOKEN|ID_TOKEN|CLIENT_CERT|CLIENT_KEY))$`)
	// nodeCredential matches a join token or a recovery share.
	nodeCredential = lazyregexp.New(`hexr-join-[a-z2-7]{52}|hexrd-recovery-share-v1 `)
	// ownAudience matches the audiences of the HTTP API, the Vault API, logins and brokers.
	ownAudience = lazyregexp.New(`^(hexr-vault$|hexrd-vault-api$|hexrd://|spiffe://)`)
	// jwtClaims finds the claims of a JWT, also inside a header or a JSON document.
	jwtClaims = lazyregexp.New(`\.(e[wy][\w-]+)\.[\w-]`)
)

// AnonymousEnvironment is Environment for a child that must not call the cluster. It also returns the names of the withheld
// variables that the user may have meant for another server.
//
// HEXR_ADDR stays. Without it, a hexrd command in the child would fall back to the dev cluster and get an identity there.
func (c Caller) AnonymousEnvironment(shell environ.List) (env environ.List, withheld []string) {
	var own []string
	known := credentialsOf(c.client)
	for _, variable := range c.Environment(shell) {
		switch name, value, _ := strings.Cut(variable, "="); {
		case name == client.AddrEnv:
		case identityName.MatchString(name):
			own = append(own, name)
		case value != "" && (credentialName.MatchString(name) || known.match(value)):
			withheld = append(withheld, name)
		}
	}
	slices.Sort(withheld)
	return c.Environment(shell).Without(slices.Concat(own, withheld)...), withheld
}

// credentials recognizes a credential for hexrd by its value, since users choose the names of their variables.
type credentials struct {
	places    []string // sockets and files
	contents  []string // of those files
	audiences []string // that an issuer was registered with, as far as this process can tell
}

// credentialsOf knows the identity of cfg, and those of the shell that it overrides.
func credentialsOf(cfg client.Config) credentials {
	known := credentials{audiences: strings.Fields(os.Getenv("HEXR_OIDC_AUDIENCE"))}
	for _, socket := range []string{cfg.Socket, os.Getenv(client.SocketEnv)} {
		known.places = append(known.places, socket, strings.TrimPrefix(socket, "unix://"))
	}
	for _, file := range []string{cfg.KeyFile, cfg.TokenFile, os.Getenv(client.KeyFileEnv), os.Getenv(client.TokenFileEnv)} {
		data, _ := textfile.ReadRegular(file) // what can't be read is no credential
		if text := strings.TrimSpace(string(data)); text != "" {
			known.places, known.contents = append(known.places, Absolute(file)), append(known.contents, text)
			known.audiences = append(known.audiences, audiencesIn(text)...)
		}
	}
	return known
}

func (c credentials) match(value string) bool {
	return slices.Contains(c.places, value) || nodeCredential.MatchString(value) ||
		slices.ContainsFunc(c.contents, func(text string) bool { return strings.Contains(value, text) }) ||
		slices.ContainsFunc(audiencesIn(value), func(a string) bool { return ownAudience.MatchString(a) || slices.Contains(c.audiences, a) })
}

// audiencesIn returns the audiences of all JWTs in a text. It verifies nothing.
func audiencesIn(text string) (audiences []string) {
	for _, match := range jwtClaims().FindAllStringSubmatch(text, -1) {
		var claims struct{ Aud jwt.Audience }
		if data, err := base64.RawURLEncoding.DecodeString(match[1]); err == nil && json.Unmarshal(data, &claims) == nil {
			audiences = append(audiences, claims.Aud...)
		}
	}
	return audiences
}
