package store

import (
	"cmp"
	"strings"

	"github.com/hexrdev/hexrd/fsm"
)

// rowID names a row in memory. The table is a field of its own because most keys have 32 bytes, and Go makes strings up to that
// size without allocating.
type rowID struct {
	table fsm.Table
	key   string
}

// compare orders rows as the database does.
func (id rowID) compare(other rowID) int {
	return cmp.Or(cmp.Compare(id.table, other.table), strings.Compare(id.key, other.key))
}
