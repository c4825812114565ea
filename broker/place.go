package broker

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/presets"
)

// secretOf returns the path of the one secret that a request names.
func secretOf(r *http.Request) (string, error) {
	switch paths := wire.SecretsInFields(r); len(paths) {
	case 0:
		if r.Header.Get("Authorization") == "" {
			return "", wire.ErrNoCredentials
		}
		return "", wire.ErrNoPlaceholder
	case 1:
		path, _, _ := strings.Cut(paths[0], "//") // the rest told the front which role sent the request
		return path, nil
	}
	return "", wire.ErrTwoSecrets
}

// fieldName normalizes a query field's name as servers may. Rack reads [token] as token. PHP reads .method as _method, and ends a
// name at a zero byte.
func fieldName(sent string) string {
	sent, _, _ = strings.Cut(sent, "\x00")
	return toUnderscores.Replace(strings.Trim(sent, "[] "))
}

var toUnderscores = strings.NewReplacer(".", "_", " ", "_")

var errOtherAuthorization = &client.Error{Code: codes.PermissionDenied, Reason: "OTHER_AUTHORIZATION",
	Message: "the request has its own Authorization header, which this secret's binding would replace with the key. " +
		"If the program sends its users' tokens, let it read the key: put it again with `hexrd put PATH --broker none` " +
		"(that needs the key: see docs/leaving.md)"}

// checkAuthorization keeps a request that was meant to have one user's rights from getting all of the key's.
func checkAuthorization(r *http.Request, target *hexrv1.Target) error {
	foreign := func(value string) bool { return len(wire.SecretsInHeader(value)) == 0 }
	if target.GetAlsoBearer() && slices.ContainsFunc(r.Header.Values("Authorization"), foreign) {
		return errOtherAuthorization
	}
	return nil
}

// placeFor returns the target's place, unless the client rightly sent this kind of key as a bearer token instead of in that header.
func placeFor(r *http.Request, target *hexrv1.Target, value string) hexrv1.Place {
	onlyHeader := target.GetPlace() == hexrv1.Place_HEADER && !target.GetAlsoBearer()
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	sentAsBearer := strings.EqualFold(scheme, "Bearer") && strings.Contains(token, hexrv1.PlaceholderMark)
	if onlyHeader && sentAsBearer && presets.TakesAsBearer(target.GetHost(), value) {
		return hexrv1.Place_BEARER
	}
	return target.GetPlace()
}

// place puts the value into the header or query field that the target names. First it removes every header and query field that
// holds a placeholder or another credential, or that overrides the method. It never substitutes the value for a placeholder in
// place.
func place(out *http.Request, target *hexrv1.Target, value string) {
	where := placeFor(out, target, value)
	for name, values := range out.Header {
		if isConfusable(name, target) || slices.Contains(wire.KeyHeaders, name) || slices.ContainsFunc(values, wire.HoldsKey) {
			delete(out.Header, name)
		}
	}
	query := slices.DeleteFunc(strings.Split(out.URL.RawQuery, "&"), func(field string) bool {
		name, _, _ := strings.Cut(field, "=")
		name, _ = url.QueryUnescape(name) // parseDestination has tried it
		name = fieldName(name)
		taken := target.GetPlace() == hexrv1.Place_QUERY && strings.EqualFold(name, fieldName(target.GetName())) || wire.IsKeyField(target.GetHost(), name)
		return field == "" || taken || len(wire.SecretsInField(field)) > 0 || strings.EqualFold(name, "_method") // which Symfony and Laravel take for the method
	})
	switch where {
	case hexrv1.Place_BEARER:
		out.Header.Set("Authorization", "Bearer "+value)
	case hexrv1.Place_HEADER:
		out.Header.Set(target.GetName(), target.GetBefore()+value)
		if target.GetAlsoBearer() {
			out.Header.Set("Authorization", "Bearer "+value)
		}
	case hexrv1.Place_BASIC:
		out.SetBasicAuth(target.GetName(), value)
	case hexrv1.Place_QUERY:
		query = append(query, url.QueryEscape(target.GetName())+"="+url.QueryEscape(value))
	} // the destination has the value for PATH. For an unknown place, the service gets no credential
	out.URL.RawQuery = strings.Join(query, "&")
}
