package ui

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/internal/presets"
)

const (
	maxForm      = 4 << 20 // a value of 1 MiB takes up to three times as much in a form
	randomLength = 32
)

// done says what a change did. The page's address names it, so it can't say anything else.
var done = map[string]string{
	"put":      "Stored.",
	"rotate":   "Rotated. The previous version is kept for a day.",
	"random":   "Rotated to a random value. The previous version is kept for a day.",
	"delete":   "Deleted. Agents can't read it any more.",
	"undelete": "Restored.",
	"rollback": "Rolled back. The current version is a copy of the one you chose.",

	"ask":      "Request sent to your tenant's provisioners.",
	"answered": "That request was already answered; see below. To ask again, give another reason.",
	"approve":  "Approved. The agent can now use the secret.",
	"deny":     "Denied. The agent can see your answer.",
}

var errNoValue = fmt.Errorf("%w: the value is empty, so paste it into the field", client.ErrInvalid)

var errNoChange = fmt.Errorf("%w: unknown form", client.ErrNotFound)

// change does what a form asks for in the viewer's name, and leads the browser to the page that do returns.
func (s *Server) change(do func(ctx context.Context, v *viewer, change string, form url.Values) (page string, err error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), callTimeout)
		defer cancel()
		r.Body = http.MaxBytesReader(w, r.Body, maxForm)
		if r.ParseForm() != nil {
			s.fail(w, http.StatusBadRequest, errors.New("cannot read the form: a value can be at most 1 MiB"))
			return
		}
		page, err := do(ctx, s.current().onSecrets(), r.PathValue("change"), r.PostForm)
		if err != nil {
			s.fail(w, statusOf(err), err)
			return
		}
		s.goTo(w, page)
	}
}

// changeSecret puts, rotates, rolls back, deletes or undeletes a secret. A value goes one way: no page ever shows one.
func changeSecret(ctx context.Context, v *viewer, change string, form url.Values) (page string, err error) {
	path, scope := form.Get("path"), form.Get("scope")
	switch change {
	case "put":
		scope, err = v.put(ctx, form)
	case "rotate", "random":
		err = v.rotate(ctx, form, change == "random")
	case "rollback":
		err = v.rollback(ctx, form)
	case "delete":
		_, err = v.client.Delete(ctx, path, scope)
	case "undelete":
		_, err = v.recorder.Undelete(ctx, v.client, path, scope)
	default:
		err = errNoChange
	}
	return "secret?" + url.Values{"path": {path}, "scope": {scope}, "done": {change}}.Encode(), err
}

// put stores a new secret, and returns the scope that it has. One that is there is never overwritten: that is
// what a rotation is for.
func (v *viewer) put(ctx context.Context, form url.Values) (string, error) {
	value, err := valueOf(form)
	if err != nil {
		return "", err
	}
	none := uint64(0)
	o := client.PutOptions{Expected: &none}
	if v.class() == "provisioner" {
		o.Scope = v.scope(v.id().Tenant, form.Get("agent"))
		o.Binding = bindingOf(form)
	}
	if every := form.Get("rotation"); every != "" {
		d, err := hexrv1.ParseDuration(every)
		if err != nil {
			return "", fmt.Errorf("%w: rotation interval: %w", client.ErrInvalid, err)
		}
		o.Rotation = &d
	}
	resp, err := targets.Put(ctx, v.client, form.Get("path"), value, o)
	if err != nil {
		return "", err
	}
	return resp.GetScope(), v.recorder.Put(ctx, resp, value)
}

func (v *viewer) rotate(ctx context.Context, form url.Values, random bool) (err error) {
	o := client.RotateOptions{Scope: form.Get("scope")}
	if random {
		old, err := calls.Replaced(ctx, v.client, form.Get("path"), o.Scope)
		if err != nil {
			return err
		}
		if o.Generate, err = calls.UnlessFields(ctx, v.client, old, "", client.Password(randomLength, "")); err != nil {
			return err
		}
	} else if o.Value, err = valueOf(form); err != nil {
		return err
	}
	_, err = v.recorder.Rotate(ctx, v.client, form.Get("path"), o)
	return err
}

// rollback fails if the secret has changed since the page showed it.
func (v *viewer) rollback(ctx context.Context, form url.Values) error {
	version, badVersion := strconv.ParseUint(form.Get("version"), 10, 64)
	shown, badCurrent := strconv.ParseUint(form.Get("current"), 10, 64)
	if badVersion != nil || badCurrent != nil {
		return fmt.Errorf("%w: choose a version on the secret's page", client.ErrInvalid)
	}
	_, err := v.recorder.Rollback(ctx, v.client, form.Get("path"), client.RollbackOptions{Scope: form.Get("scope"), Version: version, Expected: &shown})
	return err
}

// bindingOf is who uses a value, as a provisioner chose. nil keeps the binding of an expired secret, or of the tenant's.
func bindingOf(form url.Values) *hexrv1.Binding {
	if preset, ok := presets.FindPublic(form.Get("broker")); ok {
		return preset.Binding()
	}
	if form.Get("broker") == "none" {
		return &hexrv1.Binding{}
	}
	return nil
}

// valueOf reads the value as it was pasted: browsers send each end of a line as two characters.
func valueOf(form url.Values) ([]byte, error) {
	value := client.WithoutNewline([]byte(strings.ReplaceAll(form.Get("value"), "\r\n", "\n")))
	if len(value) == 0 {
		return nil, errNoValue
	}
	return value, nil
}
