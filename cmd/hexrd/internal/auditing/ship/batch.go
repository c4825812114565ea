package ship

import (
	"iter"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// backlogPages is the size of the largest batch for a file or a syslog server: 4,096 rows, or about 2 MB. Each batch costs disk
// syncs, and with syslog a connection and hangUpWait. With one page in each, a shipper falls behind a busy cluster.
const backlogPages = 16

// batches joins the pages that are waiting into batches of up to maxPages, until the channel closes. It never waits to fill a batch.
//
// The limit starts at one page, and doubles after each batch. So a receiver that is too slow to take a large batch within
// sendTimeout still makes progress after each failure.
func batches(pages <-chan *hexrv1.TailResponse, maxPages int) iter.Seq[*hexrv1.TailResponse] {
	return func(yield func(*hexrv1.TailResponse) bool) {
		limit := 1
		for first := range pages {
			// The page itself must not change, because the client reads its position after passing it on.
			batch := &hexrv1.TailResponse{Rows: first.GetRows(), Epoch: first.GetEpoch(), Next: first.GetNext()}
			for range min(len(pages), limit-1) {
				page := <-pages
				batch.Rows, batch.Epoch, batch.Next = append(batch.Rows, page.GetRows()...), page.GetEpoch(), page.GetNext()
			}
			if !yield(batch) {
				return
			}
			limit = min(2*limit, maxPages)
		}
	}
}
