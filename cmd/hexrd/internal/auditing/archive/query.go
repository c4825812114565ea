package archive

import (
	"context"
	"iter"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// Query iterates over the rows that a request selects, oldest first, as client.AuditQuery does with those of the nodes.
func (a *Archive) Query(ctx context.Context, req *hexrv1.QueryRequest) iter.Seq2[*hexrv1.AuditRow, error] {
	return func(yield func(*hexrv1.AuditRow, error) bool) {
		q, err := req.Query()
		if err != nil {
			yield(nil, err)
			return
		}
		for encoded, err := range a.Rows(ctx, q) {
			var row *hexrv1.AuditRow
			if err == nil {
				row, err = hexrv1.ShowRow(encoded)
			}
			if !yield(row, err) || err != nil {
				return
			}
		}
	}
}
