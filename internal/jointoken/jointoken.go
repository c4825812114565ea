// Package jointoken is the format of the tokens with which nodes join a cluster.
package jointoken

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"strings"
)

const (
	prefix = "hexr-join-"
	size   = 32
)

var encoding = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

var errFormat = errors.New("not a join token: it must start with " + prefix + "; create one with `hexrd token create NODE-ID`")

// New returns a token of 256 random bits.
func New() string {
	b := make([]byte, size)
	rand.Read(b)
	return prefix + encoding.EncodeToString(b)
}

// Hash returns the hash by which a cluster knows a token. The cluster never stores the token itself.
func Hash(token string) ([32]byte, error) {
	text, ok := strings.CutPrefix(token, prefix)
	b, err := encoding.DecodeString(text)
	if !ok || err != nil || len(b) != size {
		return [32]byte{}, errFormat
	}
	return sha256.Sum256([]byte(token)), nil
}
