package ui

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/presets"
)

// requestsView is what agents asked for: to a provisioner all of its tenant, to an agent its own.
type requestsView struct {
	Open, Answered []*hexrv1.SecretRequest // the oldest first, and the newest first
	Presets        []presets.Service
	Done           string // what the viewer just did
	Err            error
}

func (s *Server) showRequests(w http.ResponseWriter, r *http.Request) {
	view := s.current().onSecrets().requests(r.Context())
	view.Done = done[r.FormValue("done")]
	s.render(w, http.StatusOK, "requests", "page", view)
}

// countRequests is the number beside the menu's word. Each page asks for it once, after it is there: so no page waits for it.
func (s *Server) countRequests(w http.ResponseWriter, r *http.Request) {
	s.render(w, http.StatusOK, "requests", "count", len(s.current().onSecrets().requests(r.Context()).Open))
}

func (v *viewer) requests(ctx context.Context) requestsView {
	view := requestsView{Presets: presets.Public}
	if !mayWrite(v.class()) {
		return view
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	all, err := v.client.Requests(ctx)
	view.Err = err
	for _, q := range all {
		if q.GetState() == hexrv1.SecretRequest_OPEN {
			view.Open = append(view.Open, q)
		} else {
			view.Answered = append([]*hexrv1.SecretRequest{q}, view.Answered...)
		}
	}
	return view
}

// changeRequest makes, approves or denies a request.
func changeRequest(ctx context.Context, v *viewer, change string, form url.Values) (page string, err error) {
	id, _ := strconv.ParseUint(form.Get("id"), 10, 64)
	request := &hexrv1.SecretRequest{Id: id, Path: form.Get("path"), Scope: form.Get("scope")}
	switch change {
	case "ask":
		if request, err = v.client.RequestSecret(ctx, request.GetPath(), form.Get("reason")); request.GetState() != hexrv1.SecretRequest_OPEN {
			change = "answered"
		}
	case "approve":
		err = v.approve(ctx, request, form)
	case "deny":
		_, err = v.client.DenyRequest(ctx, request, form.Get("reason"))
	default:
		err = errNoChange
	}
	return "requests?" + url.Values{"done": {change}}.Encode(), err
}

func (v *viewer) approve(ctx context.Context, request *hexrv1.SecretRequest, form url.Values) error {
	value, err := valueOf(form)
	if err != nil {
		return err
	}
	o := client.PutOptions{Binding: bindingOf(form)}
	if after := form.Get("expires"); after != "" {
		if o.ExpiresIn, err = hexrv1.ParseLifetime(after); err != nil {
			return fmt.Errorf("%w: expiry: %w", client.ErrInvalid, err)
		}
	}
	_, err = v.client.ApproveRequest(ctx, request, value, o)
	return err
}
