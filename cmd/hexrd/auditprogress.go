package main

import (
	"io"
	"io/fs"
	"iter"
	"os"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/progress"
)

// queryProgress shows how far an audit query has come. A node does not say how many pages are left.
type queryProgress struct {
	*progress.Line
	pages, rows int
	reached     string
}

// page counts a node's page, which may be empty.
func (p *queryProgress) page(rows []*hexrv1.AuditRow) {
	p.pages++
	p.rows += len(rows)
	if len(rows) > 0 {
		p.reached = ", up to " + when(rows[len(rows)-1].GetTime())
	}
	p.Showf("searched page %d: %d rows%s", p.pages, p.rows, p.reached)
}

// archived counts the rows that are found in an archive of a size.
func (p *queryProgress) archived(rows iter.Seq2[*hexrv1.AuditRow, error], size uint64) iter.Seq2[*hexrv1.AuditRow, error] {
	return func(yield func(*hexrv1.AuditRow, error) bool) {
		p.Showf("searching %d rows", size)
		for r, err := range rows {
			if !yield(r, err) {
				return
			}
			p.Showf("searched %d of %d rows", r.GetIndex()+1, size)
		}
	}
}

// clearingWriter erases the progress line before it writes, since both may go to the same terminal.
type clearingWriter struct {
	progress *queryProgress
	w        io.Writer
}

func (c clearingWriter) Write(p []byte) (int, error) {
	c.progress.Clear()
	if c.progress.Line != nil && isPipe(c.w) { // its reader may now print to the terminal at any time
		c.progress.Line = nil
	}
	return c.w.Write(p)
}

func isPipe(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&(fs.ModeNamedPipe|fs.ModeSocket) != 0
}
