// Package unseal knows what can open a node, by the names that --unseal takes: a key file, the
// machine's TPM, a key of a cloud's KMS, a recovery key.
package unseal

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/hexrdev/hexrd/seal"
)

// Unsealer is one of the wrappers that can open a node.
type Unsealer struct {
	seal.Wrapper
	Name   string // as --unseal takes it
	Remote bool   // a network lies between: that it fails now does not mean that it will
}

// recoveryScheme names the public half of a recovery key. It wraps, and opens nothing.
const recoveryScheme = "recovery"

// Recovery is the name of a recovery key.
func Recovery(k seal.RecoveryKey) string { return recoveryScheme + ":" + k.String() }

// IsRecovery reports whether a name is a recovery key's.
func IsRecovery(name string) bool { return scheme(name) == recoveryScheme }

func scheme(name string) string {
	s, _, _ := strings.Cut(name, ":")
	return s
}

// SameKind reports whether what one of them wrapped may open with the other: a key file that
// moved has another name.
func SameKind(a, b string) bool { return scheme(a) == scheme(b) }

const usage = "use file:/PATH, tpm:, awskms:ARN, gcpkms:NAME or azurekeyvault:URL"

// Parse says what is wrong with a name, and touches neither disk nor network.
func Parse(name string) (Unsealer, error) {
	kind, rest, ok := strings.Cut(name, ":")
	if !ok {
		return Unsealer{}, fmt.Errorf("%q is not a valid unsealer: %s", name, usage)
	}
	u := Unsealer{Name: name}
	var err error
	switch kind {
	case "file":
		if !filepath.IsAbs(rest) {
			err = errors.New("use the absolute path of the key file")
		}
		u.Wrapper = seal.KeyFile(rest)
	case "tpm":
		if rest == "" {
			rest = defaultTPM
		}
		u.Wrapper = tpmDevice(rest)
	case "awskms":
		u.Remote = true
		u.Wrapper, err = parseAWSKey(rest)
	case "gcpkms":
		u.Remote = true
		u.Wrapper, err = parseGCPKey(rest)
	case "azurekeyvault":
		u.Remote = true
		u.Wrapper, err = parseAzureKey(rest)
	case recoveryScheme:
		u.Wrapper, err = seal.ParseRecoveryKey(rest)
	default:
		err = errors.New(usage)
	}
	if err != nil {
		return Unsealer{}, fmt.Errorf("%q is not a valid unsealer: %w", name, err)
	}
	return u, nil
}

// ParseFor is Parse for the node of a data directory. A key file must lie elsewhere: a stolen
// disk would hold both else.
func ParseFor(name, dataDir string) (Unsealer, error) {
	u, err := Parse(name)
	if file, ok := u.Wrapper.(seal.KeyFile); ok && err == nil {
		err = seal.RefuseInside(string(file), dataDir)
	}
	return u, err
}
