package ui

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auditing/auditreview"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
)

// sight says whether an agent can see a value, or has seen it.
type sight struct {
	Text  string
	Class string // in style.css
	rank  int    // orders a list: what needs attention comes first
}

// sightOf answers "Can the agent see it?".
func sightOf(s *hexrv1.SecretInfo) sight { return sightOfGroup(visibility.Of(s)) }

func sightOfGroup(group string) sight {
	switch group {
	case visibility.Hidden:
		return sight{"No, " + group, "unseen", 1}
	case visibility.Readable:
		return sight{"Yes, " + group, "seen", 0}
	case visibility.Setting:
		return sight{"Yes, it is a setting", "muted", 2}
	default:
		return sight{group, "muted", 3}
	}
}

// sightIn says what an access gave its caller. It returns nil if no value left the cluster.
func sightIn(r *hexrv1.AuditRow) *sight {
	switch op := r.GetOperation(); {
	case r.Refused(), r.GetPath() == "": // a login is audited as a token without a path
	case op == audit.OpGet.String():
		return &sight{Text: "seen", Class: "seen"}
	case op == audit.OpIssueToken.String():
		return &sight{Text: "token seen", Class: "seen"}
	case auditreview.OwnRead(r) == auditreview.Restored:
		return &sight{Text: auditreview.Restored, Class: "seen"}
	case auditreview.OwnRead(r) != "":
		return &sight{Text: auditreview.OwnRead(r), Class: "muted"}
	case op == audit.OpUse.String():
		return &sight{Text: "used, not seen", Class: "unseen"}
	}
	return nil
}

// sentTo names the hosts that a broker may send a secret to, or else the provider of a cloud role.
func sentTo(s *hexrv1.SecretInfo) string {
	var hosts []string
	for _, t := range s.GetBinding().GetTargets() {
		if !slices.Contains(hosts, t.GetHost()) {
			hosts = append(hosts, t.GetHost())
		}
	}
	return cmp.Or(strings.Join(hosts, ", "), s.GetRole().GetProvider())
}

// useDetail matches the host in the audit detail of an HTTP request or a database login.
var useDetail = regexp.MustCompile(`^via \S+ (?:[A-Z-]+ |database \S+ for postgresql://[^/ ]*@)([^/ ]+:\d+)`)

// hostIn returns the host that a broker asked to send a secret to, or "".
func hostIn(r *hexrv1.AuditRow) string {
	if found := useDetail.FindStringSubmatch(r.GetDetail()); found != nil && r.GetOperation() == audit.OpUse.String() {
		return strings.TrimSuffix(found[1], ":443")
	}
	return ""
}
