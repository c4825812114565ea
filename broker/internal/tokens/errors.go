package tokens

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/credential"
)

var errUnsupported = unavailable("this broker does not support the secret's kind of token exchange: upgrade hexrd on the broker")

var errNoToken = unavailable("the token endpoint's response has no access token: if this persists, check the secret's --token-url")

func refused(format string, args ...any) error {
	return &client.Error{Code: codes.PermissionDenied, Reason: "EXCHANGE", Message: fmt.Sprintf(format, args...)}
}

func unavailable(format string, args ...any) error {
	return &client.Error{Code: codes.Unavailable, Reason: "EXCHANGE", Message: fmt.Sprintf(format, args...)}
}

func reconnect(path, cause string) error {
	return &client.Error{Code: codes.PermissionDenied, Reason: "RECONNECT",
		Message: fmt.Sprintf("%s, a provisioner must run `hexrd connect %s` again, with the flags used the first time", cause, path)}
}

// outage returns an error if a response says nothing about the credential. It quotes only a known code.
func outage(status int, code string) error {
	switch {
	case credential.IsOutage(http.StatusOK, code):
		return unavailable("the token endpoint is unavailable (%s): retry later", code)
	case credential.IsOutage(status, ""):
		return unavailable("the token endpoint is unavailable (HTTP %d): retry later", status)
	}
	return nil
}

// unreachable explains a network error. Unlike UPSTREAM, it tells the agent that a retry is safe.
func (s Source) unreachable(ctx context.Context, err error) error {
	e := client.Error{Code: codes.Unavailable}
	if cause, ok := errors.AsType[*client.Error](s.Explain(ctx, err)); ok {
		e = *cause
	}
	e.Reason, e.Message = "EXCHANGE", "your request was not sent, because the call to the token endpoint failed: "+e.Message
	return &e
}
