// Package oidcid spells the SPIFFE IDs of callers that log in with an OIDC token.
package oidcid

import (
	"fmt"
	"strings"
	"time"
)

// Escape makes a segment of a SPIFFE ID. It escapes the underscore too, so different names never collide.
func Escape(name string) string {
	var b strings.Builder
	for _, c := range []byte(name) {
		switch {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', c == '-', c == '.' && name != "." && name != "..":
			b.WriteByte(c)
		default:
			fmt.Fprintf(&b, "_%02x", c)
		}
	}
	return b.String()
}

// KeyLifetime is how long a cluster trusts an issuer's keys after keysync last confirmed them. fsm decides logins by it.
const KeyLifetime = 7 * 24 * time.Hour
