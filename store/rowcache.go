package store

import (
	"bytes"
	"math"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"github.com/hexrdev/hexrd/fsm"
)

const (
	cachedBytes  = 16 << 20 // of all rows
	cachedRow    = 16 << 10 // of one: larger ones are read each time
	cachedBeside = 160      // what a row takes beside its key and itself, about
)

// rowCache is an LRU cache of the decrypted rows that the rules use. It also caches, as nil, that a row does not exist, since each get
// probes three scopes. `hexrd bench get` reaches about a third more gets with the cache. Only Apply uses it.
type rowCache struct {
	rows *simplelru.LRU[rowID, []byte]
	size int
}

func newRowCache() *rowCache {
	c := &rowCache{}
	c.rows, _ = simplelru.NewLRU(math.MaxInt, func(id rowID, row []byte) { c.size -= sizeOf(id, row) }) // the size is its only error
	return c
}

func sizeOf(id rowID, row []byte) int { return cachedBeside + len(id.key) + len(row) }

func (c *rowCache) get(id rowID) (row []byte, ok bool) { return c.rows.Get(id) }

// put is for a row that was read or written.
func (c *rowCache) put(id rowID, row []byte) {
	c.rows.Remove(id)
	if len(row) > cachedRow || !readAgain(id.table) {
		return
	}
	c.rows.Add(id, row)
	for c.size += sizeOf(id, row); c.size > cachedBytes; {
		c.rows.RemoveOldest()
	}
}

// written is for a row that was committed. A value is cached only once it is read, which followers never do: the values of puts
// would push out the heads that the next puts need. The cache keeps a copy of the row.
func (c *rowCache) written(id rowID, row []byte) {
	if id.table == fsm.TableValue || !readAgain(id.table) {
		c.rows.Remove(id)
		return
	}
	c.put(id, bytes.Clone(row))
}

// readAgain reports whether the rules read a table's rows by key repeatedly, so that caching them pays.
func readAgain(t fsm.Table) bool {
	switch t {
	case fsm.TableHead, fsm.TableValue, fsm.TableLabels, fsm.TableSiblings, fsm.TableDirectory, fsm.TableUsage, fsm.TableChangeLog:
		return true
	}
	return false
}
