package calls

import (
	"cmp"
	"context"
	"fmt"

	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/client"
)

// AuditRows is Client.AuditVerify for a stream that may outlast its node or the caller's SVID. It calls header once, and then row
// once for each row that the header covers. It resumes a broken stream at the next row, until a call fails without delivering any.
func AuditRows(ctx context.Context, c *client.Client, req *hexrv1.VerifyRequest, header func(*hexrv1.VerifyHeader) error, row func([]byte) error) error {
	s := &rowStream{rest: proto.CloneOf(req), header: header, row: row}
	for {
		before := s.delivered
		_, err := Patiently(ctx, func() (any, error) { return nil, c.AuditVerify(ctx, s.rest, s.takeHeader, s.takeRow) })
		if err == nil || s.rejected != nil || s.delivered == before || ctx.Err() != nil {
			return cmp.Or(s.rejected, err)
		}
	}
}

// rowStream joins the streams of several tries into one.
type rowStream struct {
	rest   *hexrv1.VerifyRequest // what the next try asks for
	header func(*hexrv1.VerifyHeader) error
	row    func([]byte) error

	begun     bool
	delivered uint64
	rejected  error // why the stream must not continue
}

func (s *rowStream) takeHeader(h *hexrv1.VerifyHeader) error {
	switch {
	case !s.begun:
		s.begun = true
		s.rest.From, s.rest.Size, s.rest.Sizes = h.GetFirst(), h.GetSize(), nil
		s.rejected = s.header(h)
	case h.GetSize() < s.rest.GetSize():
		s.rejected = fmt.Errorf("the audit log shrank from %d to %d rows while it was read: check whether the cluster was recovered or restored",
			s.rest.GetSize(), h.GetSize())
	case h.GetFirst() > s.rest.GetFrom():
		s.rejected = fmt.Errorf("%w: the nodes removed row %d before it was read; run the command again", audit.ErrRemoved, s.rest.GetFrom())
	}
	return s.rejected
}

func (s *rowStream) takeRow(row []byte) error {
	if s.rejected = s.row(row); s.rejected != nil {
		return s.rejected
	}
	s.rest.From++
	s.delivered++
	return nil
}
