package credential

import (
	"testing"
	"time"
)

const stored = `{"client_secret":"c","refresh_token":"r","access_token":"a","issued_at":"1970-01-01T00:00:01Z","expires_at":"1970-01-01T00:00:02Z","revoked":true}`

func TestStoredGrantKeepsOpening(t *testing.T) {
	want := Grant{"c", "r", "a", time.Unix(1, 0).UTC(), time.Unix(2, 0).UTC(), true, 0, time.Time{}}
	if got, err := ParseGrant([]byte(stored)); err != nil || got != want {
		t.Errorf("got %v, %v", got, err)
	}
}

func FuzzCredentials(f *testing.F) {
	for _, seed := range []string{stored, "null", "", "web,docs", "contents=write", "-----BEGIN PRIVATE KEY-----\n-----END PRIVATE KEY-----"} {
		f.Add(seed, "issues=read")
	}
	f.Fuzz(func(t *testing.T, text, permissions string) {
		if g, err := ParseGrant([]byte(text)); err == nil && g.RefreshToken == "" {
			t.Error("a grant without a refresh token")
		}
		if key, err := ParseAppKey([]byte(text)); err == nil && key.Validate() != nil {
			t.Error("an invalid key")
		}
		l, err := ParseAppLimits(map[string]string{"repositories": text, "permissions": permissions})
		if err == nil && (l.Repositories[0] == "" || len(l.Permissions) == 0) {
			t.Error("a token without limits")
		}
	})
}
