package front

import (
	"bytes"
	"encoding/json"
	"io"
	"mime"
	"net/http"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/presets"
)

// maxForm bounds the bodies that the front edits. Larger ones pass unchanged.
const maxForm = 256 << 10

// dropRepeatedKey removes the form field in which a service's clients repeat their placeholder, so that the service sees only
// the key in the header. No value is ever written to a body.
func dropRepeatedKey(r *http.Request, host string) error {
	service, repeats := presets.Find(func(s presets.Service) bool { return s.Repeats != "" && s.Owns(host) })
	if !repeats {
		return nil
	}
	form, err := smallBody(r, "application/x-www-form-urlencoded")
	if form == nil {
		return err
	}
	kept := strings.Join(slices.DeleteFunc(strings.Split(string(form), "&"), func(field string) bool {
		return strings.HasPrefix(field, service.Repeats+"=") && len(wire.SecretsInField(field)) > 0
	}), "&")
	setBody(r, []byte(kept))
	return nil
}

// moveKeyToHeader serves the clients that send their key in a JSON body, to a service that also takes it in a header. A request
// that has an Authorization header without a placeholder keeps that credential.
func moveKeyToHeader(r *http.Request, host string) error {
	service, found := presets.Find(func(s presets.Service) bool { return s.Body != "" && s.Owns(host) })
	if own := r.Header.Get("Authorization"); !found || own != "" && len(wire.SecretsInHeader(own)) == 0 {
		return nil
	}
	body, err := smallBody(r, "application/json")
	if placeholder, rest := cutPlaceholder(body, service.Body); placeholder != "" {
		r.Header.Add("Authorization", "Bearer "+placeholder)
		setBody(r, rest)
	}
	return err
}

// cutPlaceholder returns the placeholder in a field of a JSON object with its random lead, if there is one, and the object without
// that field.
func cutPlaceholder(object []byte, field string) (placeholder string, rest []byte) {
	var fields map[string]json.RawMessage
	var value string
	if json.Unmarshal(object, &fields) != nil || json.Unmarshal(fields[field], &value) != nil {
		return "", nil
	}
	delete(fields, field)
	rest, _ = json.Marshal(fields) // they are valid JSON
	if at := wire.Placeholders.FindStringIndex(value); at != nil {
		placeholder = wire.RandomEnd(value[:at[0]]) + value[at[0]:at[1]]
	}
	return placeholder, rest
}

// smallBody returns a request's body, which stays readable. It returns nil for another media type, or a size that is unknown or
// above maxForm.
func smallBody(r *http.Request, mediaType string) ([]byte, error) {
	if kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); kind != mediaType || r.ContentLength <= 0 || r.ContentLength > maxForm {
		return nil, nil
	}
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, &client.Error{Code: codes.InvalidArgument, Reason: "BODY", Message: "the request's body is incomplete"}
	}
	setBody(r, body)
	return body, nil
}

func setBody(r *http.Request, body []byte) {
	r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
}
