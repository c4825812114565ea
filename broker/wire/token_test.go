package wire

import (
	"encoding/base64"
	"testing"

	"github.com/spiffe/go-spiffe/v2/svid/jwtsvid"
)

func TestTokensAreReadAsNodesReadThem(t *testing.T) {
	encode := func(text string) string { return base64.RawURLEncoding.EncodeToString([]byte(text)) }
	for claims, valid := range map[string]bool{
		`{"aud":"hexrd","sub":"spiffe://a/b","exp":9000000000}`:                      true,
		`{"aud":"hexrd","sub":"spiffe:\/\/a\/b","exp":9e9}`:                          true,
		`{"aud":"hexrd","sub":"spiffe://a/b","SUB":"spiffe://a/c","exp":9000000000}`: true,
		`{"aud":"hexrd","sub":"spiffe://a/b","sub":"spiffe://a/c","exp":9000000000}`: false,
		`{"aud":"hexrd","sub":"spiffe://a/b","exp":1}`:                               false,
		`{"aud":"hexrd","sub":"spiffe://a/b"}`:                                       false,
		`{"aud":"hexrd","exp":9000000000}`:                                           false,
		`[`:                                                                          false,
	} {
		token := encode(`{"alg":"ES256"}`) + "." + encode(claims) + "." + encode("signature")
		want, wantErr := jwtsvid.ParseInsecure(token, nil)
		got, err := ParseToken(token)
		if (err == nil) != valid || (wantErr == nil) != valid || valid && (got.ID != want.ID || !got.Expiry.Equal(want.Expiry)) {
			t.Errorf("%s: %v, %v; go-spiffe: %v, %v", claims, got, err, want, wantErr)
		}
	}
}
