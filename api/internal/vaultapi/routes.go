package vaultapi

import (
	"context"
	"net/http"
	"strings"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/settings"
	"github.com/hexrdev/hexrd/internal/refusal"
)

const (
	tokenHeader = "X-Vault-Token" //nolint:gosec // a header's name
	prefix      = "/v1/"
	mountLookup = "sys/internal/ui/mounts/"
	methodList  = "LIST"
	methodScan  = "SCAN" // OpenBao's recursive list
)

// handler answers one route. A nil answer is 204.
type handler func(r *Request, ctx context.Context) (*answer, error)

// methods are a route's handlers. POST also stands for PUT, and LIST for SCAN and for GET with ?list=true or ?scan=true.
type methods map[string]handler

var (
	noSingleDelete = unsupported("a DELETE cannot name single versions: send them to delete/ or destroy/, after the mount")
	noMetadata     = unsupported("hexrd cannot write metadata separately: `hexrd put` sets labels with a value, and the setting versions_kept limits versions")
)

// kvRoutes are keyed by the segment after the mount.
var kvRoutes = map[string]methods{
	"data":     {"GET": (*Request).read, "POST": (*Request).write, "PATCH": (*Request).patch, "DELETE": inReadScope((*Request).deleteLatest)},
	"metadata": {"GET": (*Request).metadata, "LIST": (*Request).list, "DELETE": inReadScope((*Request).destroyAll), "POST": noMetadata, "PATCH": noMetadata},
	"delete":   {"POST": eachVersion((*Request).delete)},
	"undelete": {"POST": eachVersion((*Request).undelete)},
	"destroy":  {"POST": eachVersion((*Request).destroy)},
}

var tokenRoutes = map[string]methods{
	"auth/token/lookup-self": {"GET": (*Request).lookupSelf, "POST": (*Request).lookupSelf},
	"auth/token/create":      {"POST": (*Request).createToken},
	"auth/token/renew-self":  {"POST": (*Request).renewSelf},
	"auth/token/revoke-self": {"POST": unsupported("batch tokens cannot be revoked: this one expires within 30 minutes, and `hexrd block` stops its holder now")},
}

var (
	errNoRoute   = refusal.Invalid("hexrd does not support this route of Vault: it has KV version 2, logins, token creation, lookup-self and renew-self")
	errNoKVRoute = refusal.Invalid("hexrd supports only KV version 2: the mount must be followed by data/, metadata/, delete/, undelete/ or destroy/")
	errMethod    = refusal.New(codes.InvalidArgument, "METHOD_NOT_ALLOWED", "unsupported operation")
)

func unsupported(why string) handler {
	return func(*Request, context.Context) (*answer, error) { return nil, refusal.Invalid(why) }
}

// Owns reports whether a request's path belongs to this API. No native route starts like these.
func Owns(r *http.Request) bool {
	first := firstSegment(r)
	_, isMount := mountNames[first]
	return isMount || first == "auth" || strings.HasPrefix(r.URL.EscapedPath(), prefix+mountLookup) || isStatus(r)
}

// NamesAlias reports whether a request's path starts with an alias of the mount "secret". A native route may start like that too.
func NamesAlias(r *http.Request, st *fsm.State) bool {
	return settings.HasVaultMount(st.Settings, firstSegment(r))
}

// firstSegment is empty for a path outside /v1/.
func firstSegment(r *http.Request) string {
	first, _, _ := strings.Cut(strings.TrimPrefix(r.URL.EscapedPath(), prefix), "/")
	return first
}

// FromVaultClient reports whether a request's sender expects errors in Vault's format.
func FromVaultClient(r *http.Request) bool {
	return r.Header[tokenHeader] != nil || r.Header["X-Vault-Request"] != nil
}

// TokenOf returns a request's token, or "". As in Vault, X-Vault-Token wins over Authorization, which may be meant for a proxy.
func TokenOf(r *http.Request) string {
	if token := r.Header.Get(tokenHeader); token != "" {
		return token
	}
	for _, given := range r.Header.Values("Authorization") {
		if scheme, token, _ := strings.Cut(given, " "); strings.EqualFold(scheme, "Bearer") {
			return strings.TrimSpace(token)
		}
	}
	return ""
}

// IsLogin reports whether a request is for auth/NAME/login. It needs no identity, and its token is ignored.
func IsLogin(r *http.Request) bool {
	rest, ok := strings.CutPrefix(r.URL.Path, prefix+"auth/")
	return ok && strings.Contains(rest+"/", "/login/") // password logins end with the user's name
}

// route finds a path's handlers, and sets the request's mount and secret. It does not clean the path.
func (r *Request) route(h *http.Request) (found methods, err error) {
	path := strings.TrimPrefix(h.URL.Path, prefix)
	switch {
	case IsLogin(h):
		return methods{"POST": (*Request).login}, nil
	case tokenRoutes[path] != nil:
		return tokenRoutes[path], nil
	case strings.HasPrefix(path, mountLookup):
		r.mount, _, err = parseMount(r.node, strings.TrimPrefix(path, mountLookup))
		return methods{"GET": (*Request).describeMount}, err
	case strings.HasPrefix(path, "sys/"), strings.HasPrefix(path, "auth/"):
		return nil, errNoRoute
	}
	if r.mount, path, err = parseMount(r.node, path); err != nil {
		return nil, err
	}
	verb, secret, _ := strings.Cut(path, "/")
	if kvRoutes[verb] == nil {
		return nil, errNoKVRoute
	}
	r.path = secret
	return kvRoutes[verb], nil
}
