package front

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
)

// The hooks of `hexrd run` give a child process a proxy password for only the keys that its parent passed to it:
//
//	program     KEY
//	child       LIST1.MAC1          MAC1 = HMAC-SHA256(KEY, LIST1)
//	grandchild  LIST1.LIST2.MAC2    MAC2 = HMAC-SHA256(MAC1, LIST2)
//
// A list holds placeholders, separated by spaces. Lists and MACs are in hex. As with a macaroon, the holder of a password can add
// a list, but cannot remove one.

// maxLists bounds the work for a password that is not verified yet.
const maxLists = 16

var errNotGiven = &client.Error{Code: codes.PermissionDenied, Reason: "OTHER_SECRET",
	Message: "a child process may use only the keys that its parent passed to it: add this key to the child's environment"}

// listsKey is the context key for the lists in the password of a tunnel.
type listsKey struct{}

// admit checks the password of a request to the proxy. If it is a child's, the returned request's context holds its lists.
func (f *Front) admit(r *http.Request) (_ *http.Request, ok bool) {
	password := proxyPassword(r)
	if f.isKey(password) {
		return r, true
	}
	lists, ok := verifyChild(f.cfg.Key, password)
	if !ok {
		return r, false
	}
	return r.WithContext(context.WithValue(r.Context(), listsKey{}, lists)), true
}

// wasGiven reports whether the password of a request's tunnel allows a secret.
func wasGiven(r *http.Request, secret string) bool {
	lists, _ := r.Context().Value(listsKey{}).([][]string)
	for _, list := range lists {
		if !slices.Contains(list, secret) {
			return false
		}
	}
	return true
}

// mayUseKeyAt reports whether the password of a CONNECT may be for one of the service's keys. A child's other tunnels pass
// undecrypted, since the programs that it starts, such as git, may not trust the run's CA.
func (t *Tunnels) mayUseKeyAt(r *http.Request, service string) bool {
	lists, _ := r.Context().Value(listsKey{}).([][]string)
	return len(lists) == 0 || slices.ContainsFunc(lists[len(lists)-1], func(secret string) bool {
		path, _, _ := strings.Cut(secret, "//")
		return slices.Contains(t.ServicesOf[path], service)
	})
}

// verifyChild returns the secrets in each list of a password, and reports whether the password derives from key.
func verifyChild(key, password string) (lists [][]string, ok bool) {
	parts := strings.SplitN(password, ".", maxLists+1)
	last := len(parts) - 1
	for _, list := range parts[:last] {
		text, err := hex.DecodeString(list)
		if err != nil {
			return nil, false
		}
		lists, key = append(lists, wire.SecretsIn(string(text))), signList(key, list)
	}
	return lists, hmac.Equal([]byte(parts[last]), []byte(key))
}

func signList(key, list string) string {
	mac := hmac.New(sha256.New, []byte(key))
	mac.Write([]byte(list))
	return hex.EncodeToString(mac.Sum(nil))
}
