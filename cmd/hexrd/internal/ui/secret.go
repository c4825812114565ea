package ui

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/internal/pathkey"
)

const maxUses = 20 // accesses beside a secret

// secretView is all about one secret, but its value.
type secretView struct {
	*hexrv1.SecretInfo
	Versions   []*hexrv1.VersionInfo // the newest first
	Uses       []access              // the newest first
	Searched   searched              // for Uses
	Copies     []*hexrv1.SecretInfo  // in narrower scopes
	CopiesErr  error
	Line       *fileLine // of a file that has the secret's name; nil: none
	Actions    actions
	MaySeeUses bool
}

// searched is the part of the audit log that a page has looked at. On a busy cluster, that is only seconds.
type searched struct {
	First, Last *hexrv1.AuditRow // nil: the feed has no rows
	Err         error            // why newer ones are missing
}

func (s *Server) showSecret(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), callTimeout)
	defer cancel()
	current := s.current()
	v := current.onSecrets()
	path, scope := r.FormValue("path"), r.FormValue("scope")
	info, err := v.client.Describe(ctx, path, scope)
	if err != nil {
		s.fail(w, r, statusOf(err), err)
		return
	}
	versions, err := v.client.Versions(ctx, path, scope)
	if err != nil {
		s.fail(w, r, statusOf(err), err)
		return
	}
	view := secretView{SecretInfo: info, Versions: versions.GetVersions(), Line: s.lineFor(info), MaySeeUses: maySeeAudit(current.class())}
	slices.Reverse(view.Versions)
	earlier := slices.DeleteFunc(slices.Clone(view.Versions), func(v *hexrv1.VersionInfo) bool {
		return v.GetVersion() >= info.GetVersion() || v.GetDeleted() || v.GetDestroyed() || v.GetPending()
	})
	view.Actions = actionsOn(info, standing{v.class(), earlier, v.shadowOf(ctx, info), view.Line.refusal(info.GetPath())})
	view.Copies, view.CopiesErr = v.copies(ctx, info)
	view.Uses, view.Searched = current.usesOf(info)
	s.render(w, r, "secret", view)
}

// usesOf returns the newest accesses to a secret.
func (v *viewer) usesOf(s *hexrv1.SecretInfo) (uses []access, in searched) {
	rows, err := v.feed.newest()
	if in.Err = err; len(rows) > 0 {
		in.First, in.Last = rows[0], rows[len(rows)-1]
	}
	for _, r := range slices.Backward(rows) {
		if concerns(r, s) && !v.isOwn(r) && len(uses) < maxUses {
			uses = append(uses, accessOf(r))
		}
	}
	return uses, in
}

// concerns reports whether a row is about a secret. A refusal may name no scope, and then counts for every secret with its path.
// The exception is a read that found nothing, and could never have found this secret.
func concerns(r *hexrv1.AuditRow, s *hexrv1.SecretInfo) bool {
	switch {
	case r.GetPath() != s.GetPath():
		return false
	case r.GetScope() != "":
		return r.GetScope() == s.GetScope()
	case r.GetOutcome() == audit.NotFound.String():
		caller, owner := hexrv1.SplitID(cmp.Or(r.GetTakenFor(), r.GetCaller())), hexrv1.SplitID(s.GetScope())
		return caller.Tenant == owner.Tenant && (owner.Agent == "" || caller.Agent == owner.Agent)
	}
	return r.Refused()
}

// usedBy says who may use a secret, and where.
func usedBy(s *hexrv1.SecretInfo) string {
	targets := s.GetBinding().GetTargets()
	switch {
	case s.GetRole() != nil && len(targets) > 0:
		return "No stored value: only brokers get tokens for a role at " + s.GetRole().GetProvider()
	case s.GetRole() != nil:
		return "No stored value: agents get tokens for a role at " + s.GetRole().GetProvider()
	case len(targets) == 0:
		return "Agents read it"
	}
	var hosts []string
	for _, t := range targets {
		host := t.GetHost() + pathkey.Pattern(t)
		if t.GetPort() != 0 {
			host = fmt.Sprintf("%s:%d%s", t.GetHost(), t.GetPort(), pathkey.Pattern(t))
		}
		if t.GetPlace() == hexrv1.Place_POSTGRES {
			host = hexrv1.Printable(fmt.Sprintf("the database %s at %s as %s", t.GetDatabase(), host, t.GetName()))
		}
		hosts = append(hosts, host)
	}
	switch exchange := s.GetBinding().GetExchange(); {
	case exchange != nil:
		return "A broker gets access tokens from " + exchange.GetUrl() + " and sends only those to " + strings.Join(hosts, ", ")
	case targets[0].GetPlace() == hexrv1.Place_POSTGRES:
		return "A broker logs in to " + strings.Join(hosts, ", ")
	}
	return "A broker sends it to " + strings.Join(hosts, ", ")
}
