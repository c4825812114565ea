package hexrv1

import (
	"encoding/hex"
	"errors"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/hexrdev/hexrd/audit"
)

// ShowRow converts an audit row from the encoding that the audit tree hashes.
func ShowRow(encoded []byte) (*AuditRow, error) {
	r, err := audit.DecodeRow(encoded)
	if err != nil {
		return nil, err
	}
	leaf := audit.LeafHash(audit.Entry(encoded))
	row := &AuditRow{
		Index: r.Index, Time: timestamppb.New(time.Unix(0, r.Time)), Node: r.Node, Caller: r.Caller, TakenFor: r.TakenFor, Svid: r.SVID.String(),
		Operation: r.Operation.String(), Path: r.Path, Scope: r.Scope, Outcome: r.Outcome.String(), Version: r.Version,
		Peer: r.Peer, RequestId: hex.EncodeToString(r.RequestID[:]), Detail: r.Detail, LeafHash: hex.EncodeToString(leaf[:]),
	}
	if r.TraceID != [16]byte{} {
		row.TraceId = hex.EncodeToString(r.TraceID[:])
	}
	return row, nil
}

// ShowRows converts many. An agent that reads its own rows does not learn what a canary was: that read is shown as denied.
func ShowRows(encoded [][]byte, hideCanaries bool) ([]*AuditRow, error) {
	rows := make([]*AuditRow, len(encoded))
	for i := range encoded {
		var err error
		if rows[i], err = ShowRow(encoded[i]); err != nil {
			return nil, err
		}
		if hideCanaries && rows[i].Outcome == audit.Canary.String() {
			rows[i].Outcome, rows[i].Version = audit.Denied.String(), 0
			rows[i].Detail = strings.TrimSuffix(strings.TrimSuffix(rows[i].Detail, audit.DetailBlocked), ", ")
		}
	}
	return rows, nil
}

// Refused reports whether the caller did not get what it asked for. A replayed change is no refusal: its first try was granted.
func (r *AuditRow) Refused() bool {
	return r.GetOutcome() != audit.Granted.String() && r.GetOutcome() != audit.Replayed.String()
}

// Query is what the request selects; an error names an outcome or operation that there is none of.
func (r *QueryRequest) Query() (q audit.Query, err error) {
	if r.GetOutcome() != "" {
		if q.Outcome, err = audit.ParseOutcome(r.GetOutcome()); err != nil {
			return q, err
		}
	}
	if r.GetOperation() != "" {
		if q.Operation, err = audit.ParseOperation(r.GetOperation()); err != nil {
			return q, err
		}
	}
	if err := audit.CheckCaller(r.GetCaller()); err != nil {
		return q, err
	}
	if strings.HasPrefix(r.GetPath(), "/") || strings.Contains(r.GetPath(), "*") {
		return q, errors.New("path: give one full path, without a leading slash or a *")
	}
	q.Caller, q.Path = r.GetCaller(), r.GetPath()
	if r.GetSince() != nil {
		q.Since = rowTime(r.GetSince().AsTime())
	}
	if r.GetUntil() != nil {
		q.Until = rowTime(r.GetUntil().AsTime())
	}
	if q.Until != 0 && q.Since > q.Until {
		return q, errors.New("since is later than until, so no row can match")
	}
	return q, nil
}

// rowTime converts a time to the nearest that a row can have. UnixNano would overflow in the year 9999, which people write for "no end".
func rowTime(t time.Time) int64 { return max(1, int64(t.Sub(time.Unix(0, 0)))) }
