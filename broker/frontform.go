package broker

import (
	"bytes"
	"io"
	"mime"
	"net/http"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/presets"
)

// maxForm bounds the forms that dropRepeatedKey buffers. Larger ones pass unchanged.
const maxForm = 256 << 10

// dropRepeatedKey removes the form field in which a service's clients repeat their placeholder, so that the service sees only
// the key in the header. No value is ever written to a body.
func dropRepeatedKey(r *http.Request, host string) error {
	service, repeats := presets.Find(func(s presets.Service) bool { return s.Repeats != "" && s.Owns(host) })
	if !repeats || r.ContentLength <= 0 || r.ContentLength > maxForm {
		return nil
	}
	if kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); kind != "application/x-www-form-urlencoded" {
		return nil
	}
	var form bytes.Buffer
	if _, err := form.ReadFrom(r.Body); err != nil {
		return &client.Error{Code: codes.InvalidArgument, Reason: "BODY", Message: "the request's body is incomplete"}
	}
	kept := strings.Join(slices.DeleteFunc(strings.Split(form.String(), "&"), func(field string) bool {
		return strings.HasPrefix(field, service.Repeats+"=") && len(secretsInField(field)) > 0
	}), "&")
	r.Body, r.ContentLength = io.NopCloser(strings.NewReader(kept)), int64(len(kept))
	return nil
}
