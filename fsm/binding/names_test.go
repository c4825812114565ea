package binding

import (
	"net/url"
	"path"
	"strings"
	"testing"
)

// FuzzPrefix: a path that counts as below a prefix is below it however a server reads it: decoded once or
// twice, cleaned before that or after it.
func FuzzPrefix(f *testing.F) {
	for _, p := range []string{"/v1", "/v1/a%2Fb", "/v1/%2e%2e/x", "/v1/%252e%252e/x", "/v1/..;/x", `/v1/..\x`, "/v10", "/v1/a%2Eb", "/v1//../x"} {
		f.Add("/v1", p)
	}
	f.Fuzz(func(t *testing.T, prefix, sent string) {
		if prefix == "" || !isPrefix(prefix) || !(Matcher{EncodedDots: true}).under(prefix, sent) {
			return
		}
		decode := func(s string) string {
			decoded, err := url.PathUnescape(s)
			if err != nil {
				t.Fatalf("%q does not decode", s)
			}
			return decoded
		}
		slashes := func(s string) string { return strings.ReplaceAll(s, `\`, "/") }
		once := decode(sent)
		for _, read := range []string{path.Clean(sent), path.Clean(once), path.Clean(slashes(once)), path.Clean(decode(once)), decode(path.Clean(sent))} {
			if base := decode(prefix); read != base && !strings.HasPrefix(read, base+"/") && read != prefix && !strings.HasPrefix(read, prefix+"/") {
				t.Fatalf("%q counts as below %q, and may be read as %q", sent, prefix, read)
			}
		}
	})
}
