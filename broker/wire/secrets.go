package wire

import (
	"strings"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/client"
)

// MaxSecrets is how many hidden keys one request can have.
const MaxSecrets = 2

var (
	ErrTooManySecrets = &client.Error{Code: codes.InvalidArgument, Reason: "TOO_MANY_SECRETS",
		Message: "the request has placeholders for more than two secrets, and the broker adds at most two keys to a request. " +
			"If the service needs them all, choose a key with a header of its own (not Authorization or X-Api-Key, which the broker removes), " +
			"remove any `# hexrd:` comment above it, and " + MakeReadable}
	ErrTwoRoles = &client.Error{Code: codes.InvalidArgument, Reason: "TWO_ROLES",
		Message: "the request's two placeholders belong to different roles: get both from the same role's client, or both from the environment"}
)

// SplitRole takes the secrets that one request names, as SecretsOf returns them. It returns their paths, and the tag of the role that
// they all belong to. tagged is false for placeholders without a tag.
func SplitRole(named []string) (paths []string, tag string, tagged bool, err error) {
	if len(named) > MaxSecrets {
		return nil, "", false, ErrTooManySecrets
	}
	for i, name := range named {
		path, own, has := strings.Cut(name, "//")
		if i > 0 && (own != tag || has != tagged) {
			return nil, "", false, ErrTwoRoles
		}
		paths, tag, tagged = append(paths, path), own, has
	}
	return paths, tag, tagged, nil
}

// Names reports whether a text has a placeholder for the secret at path, with or without a role's tag.
func Names(text, path string) bool { return len(LeadsOf([]string{text}, path)) > 0 }
