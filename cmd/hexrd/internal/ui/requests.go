package ui

import (
	"cmp"
	"context"
	"net/http"
	"strconv"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
)

// requestsView is what agents asked for: to a provisioner all of its tenant, to an agent its own.
type requestsView struct {
	Open, Answered []*hexrv1.SecretRequest // the oldest first, and the newest first
	Err            error
}

func (s *Server) showRequests(w http.ResponseWriter, r *http.Request) {
	view := s.current().onSecrets().requests(r.Context())
	if view.Err != nil { // a live update then replaces only the message, and keeps the forms that somebody may be filling in
		w.Header().Set("HX-Retarget", "#failure")
		w.Header().Set("HX-Reselect", "#failure")
	}
	s.render(w, r, "requests", view)
}

// countRequests is the number beside the menu's word. Each page asks for it once, after it is there: so no page waits for it.
func (s *Server) countRequests(w http.ResponseWriter, r *http.Request) {
	renderPart(w, "requests", "count", len(s.current().onSecrets().requests(r.Context()).Open))
}

func (v *viewer) requests(ctx context.Context) requestsView {
	var view requestsView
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

// askers names who asked, such as "acme/crew/writer, ann@acme.com as acme/crew/main".
func askers(q *hexrv1.SecretRequest) string {
	agent := readers(q.GetScope())
	var all []string
	for _, a := range q.GetAskers() {
		name := agent + "/" + a.GetRole()
		if a.GetPerson() != "" {
			name = hexrv1.Printable(a.GetPerson()) + " as " + name
		}
		all = append(all, name)
	}
	return cmp.Or(strings.Join(all, ", "), "a role of "+agent) // the cluster records none below feature level 4
}

func fromRequests(form) string { return "requests" }

// changeRequest makes, approves or denies a request.
func (s *Server) changeRequest(ctx context.Context, f form) (page, done string, err error) {
	c := s.current().onSecrets().client
	id, _ := strconv.ParseUint(f.Get("request"), 10, 64)
	request := &hexrv1.SecretRequest{Id: id, Path: f.Get("path"), Scope: f.Get("scope")}
	reason, err := reasonOf(f)
	switch {
	case err != nil:
	case f.name == "ask":
		done, err = makeRequest(ctx, c, f, reason)
	case f.name == "approve":
		done, err = s.approve(ctx, request, f)
	case f.name == "deny":
		done = "Denied. The agent can see your answer."
		_, err = c.DenyRequest(ctx, request, reason)
	default:
		err = errNoForm
	}
	return fromRequests(f), done, err
}

func makeRequest(ctx context.Context, c *client.Client, f form, reason string) (done string, _ error) {
	path, err := pathOf(f)
	if err != nil {
		return "", err
	}
	switch request, err := c.RequestSecret(ctx, path, reason); {
	case err != nil:
		return "", err
	case request.GetState() != hexrv1.SecretRequest_OPEN:
		return "That request was already answered; see below. To ask again, give another reason.", nil
	case request.GetReason() != reason:
		return "This agent has already asked for that secret, so the provisioners see the earlier reason.", nil
	}
	return "Request sent to your tenant's provisioners.", nil
}

func (s *Server) approve(ctx context.Context, request *hexrv1.SecretRequest, f form) (done string, _ error) {
	lifetime, err := lifetimeOf(f)
	if err != nil {
		return "", err
	}
	stored, err := s.create(ctx, request.GetPath(), f, client.PutOptions{Scope: request.GetScope(), Request: request.GetId(), ExpiresIn: lifetime})
	return "Approved. " + usedBy(&hexrv1.SecretInfo{Binding: stored.GetBinding()}) + ".", err
}
