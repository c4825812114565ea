package ui

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/grpc/metadata"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/audit"
)

// ownTrace starts the trace ID of every console's calls. It is "hexrd ui" in hexadecimal.
const ownTrace = "6865787264207569"

// browsing has the operations that the console needs to show its pages. None releases a value or changes anything.
var browsing = []string{
	audit.OpList.String(), audit.OpDescribe.String(), audit.OpVersions.String(), audit.OpRequestList.String(),
	audit.OpAuditQuery.String(), audit.OpAuditTail.String(), audit.OpAuditCheckpoint.String(),
}

// markOwn returns a context whose calls the console will recognize in the audit log. The trace is not sampled.
func markOwn(ctx context.Context) context.Context {
	var session [8]byte
	_, _ = rand.Read(session[:])
	return metadata.AppendToOutgoingContext(ctx, "traceparent", fmt.Sprintf("00-%s%x-%[2]x-00", ownTrace, session))
}

// traceOf returns the trace ID that markOwn gave a context.
func traceOf(ctx context.Context) string {
	marked, _ := metadata.FromOutgoingContext(ctx)
	_, rest, _ := strings.Cut(strings.Join(marked.Get("traceparent"), ""), "-")
	id, _, _ := strings.Cut(rest, "-")
	return id
}

// isOwn reports whether a row only records that the viewer looked at a page. Any caller can choose its trace ID, so the mark
// counts only for the viewer, and for the identities that a dev cluster's user can switch to. An agent needs this console's whole ID.
func (v *viewer) isOwn(r *hexrv1.AuditRow) bool {
	if !strings.HasPrefix(r.GetTraceId(), ownTrace) || r.Refused() || !slices.Contains(browsing, r.GetOperation()) {
		return false
	}
	switched := r.GetTraceId() == v.trace || strings.HasPrefix(hexrv1.SplitID(r.GetCaller()).Path, "/hexr/")
	return r.GetCaller() == v.identity().GetSpiffeId() || v.feed.dev && switched
}
