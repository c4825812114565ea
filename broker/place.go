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

// secretsOf returns the paths of the one or two secrets that a request names, in a fixed order.
func secretsOf(r *http.Request) ([]string, error) {
	named := wire.SecretsInFields(r)
	switch {
	case len(named) == 0 && r.Header.Get("Authorization") == "":
		return nil, wire.ErrNoCredentials
	case len(named) == 0:
		return nil, wire.ErrNoPlaceholder
	}
	paths, _, _, err := wire.SplitRole(named) // the tag told the front which role sent the request
	return paths, err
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

const conflictRemedy = "Store one of them again with another --header, or remove any `# hexrd:` comment above it and " + wire.MakeReadable +
	". A readable key cannot go in Authorization or X-Api-Key, which the broker removes"

var (
	errNotTwoHeaders = &client.Error{Code: codes.InvalidArgument, Reason: "PLACE_CONFLICT",
		Message: "the request has two hidden keys, so both must go in headers whose names have only letters, digits and dashes. " + conflictRemedy}
	errNotOneWord = &client.Error{Code: codes.InvalidArgument, Reason: "PLACE_CONFLICT",
		Message: "the request has two hidden keys, so neither may contain a space, a quote, a bracket, a comma or a semicolon. " +
			"Move such text from the key into its --header, as in 'X-Key: Token {}'"}
	errSameHeader = &client.Error{Code: codes.InvalidArgument, Reason: "PLACE_CONFLICT",
		Message: "the bindings of the request's two hidden keys put both in the same header (--basic and --also-bearer use Authorization). " + conflictRemedy}
)

// checkPlaces refuses a request in which a key would replace another credential. A request that was meant to have one user's rights
// must not get all of the key's.
func checkPlaces(r *http.Request, all uses) error {
	if len(all) > 1 {
		if err := checkApart(r, all); err != nil {
			return err
		}
	}
	for _, u := range all {
		foreign := func(value string) bool { return !wire.Names(wire.DecodeBasic(value), u.path) }
		if u.Target.GetAlsoBearer() && slices.ContainsFunc(r.Header.Values("Authorization"), foreign) {
			return errOtherAuthorization
		}
	}
	return nil
}

// checkApart keeps one key from changing the request that the other's binding allowed. A key in the URL could do that, as in
// ?_method=DELETE. So could one in a header that servers read under another name, such as X_Http_Method_Override.
func checkApart(r *http.Request, all uses) error {
	var taken []string
	for _, u := range all {
		headers := u.headers(r)
		if len(headers) == 0 || !plainHeader.MatchString(headers[0]) {
			return errNotTwoHeaders
		}
		if slices.ContainsFunc(u.Value.Reveal(), endsWord) { // it could reach into the word before the other key: see mask.wholeWords
			return errNotOneWord
		}
		if slices.ContainsFunc(headers, func(name string) bool { return slices.Contains(taken, name) }) {
			return errSameHeader
		}
		taken = append(taken, headers...)
	}
	return nil
}

// headers returns the canonical names of those that get the use's value.
func (u *use) headers(r *http.Request) []string {
	switch where := u.placeIn(r); {
	case where == hexrv1.Place_BEARER, where == hexrv1.Place_BASIC:
		return []string{"Authorization"}
	case where != hexrv1.Place_HEADER:
		return nil
	case u.Target.GetAlsoBearer():
		return []string{http.CanonicalHeaderKey(u.Target.GetName()), "Authorization"}
	}
	return []string{http.CanonicalHeaderKey(u.Target.GetName())}
}

// placeIn returns the target's place, unless the client rightly sent this kind of key as a bearer token instead of in that header.
func (u *use) placeIn(r *http.Request) hexrv1.Place {
	onlyHeader := u.Target.GetPlace() == hexrv1.Place_HEADER && !u.Target.GetAlsoBearer()
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if onlyHeader && strings.EqualFold(scheme, "Bearer") && wire.Names(token, u.path) && presets.TakesAsBearer(u.Target.GetHost(), u.Value.Text()) {
		return hexrv1.Place_BEARER
	}
	return u.Target.GetPlace()
}

// place puts each value into the header or query field that its target names. It never substitutes a value for a placeholder in
// place. in is the request as checkPlaces saw it.
func place(in, out *http.Request, all uses) {
	for _, u := range all { // all of this comes first, since it would remove the other key
		removeCredentials(out, u.Target)
	}
	for _, u := range all {
		switch target, value := u.Target, u.Value.Text(); u.placeIn(in) {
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
			out.URL.RawQuery = strings.TrimPrefix(out.URL.RawQuery+"&"+url.QueryEscape(target.GetName())+"="+url.QueryEscape(value), "&")
		} // the destination has the value for PATH. For an unknown place, the service gets no credential
	}
}

// removeCredentials removes every header and query field that holds a placeholder or another credential, that a service could take
// for the target's place, or that overrides the method.
func removeCredentials(out *http.Request, target *hexrv1.Target) {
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
	out.URL.RawQuery = strings.Join(query, "&")
}
