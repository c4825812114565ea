package fsm

import (
	"cmp"
	"math"
	"strconv"
	"strings"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// Place is a place among the changes: behind the change of that number in the
// entry at that raft index. It means the same on every node.
type Place struct {
	Index  uint64
	Number uint32
}

// wholeEntry is the number that stands for all changes of an entry.
const wholeEntry = math.MaxUint32

// PlaceAfter is behind everything that the entry at an index changed.
func PlaceAfter(index uint64) Place { return Place{index, wholeEntry} }

func placeOf(p *fsmpb.Position) Place { return Place{p.GetIndex(), p.GetNumber()} }

// Before reports whether p comes before o.
func (p Place) Before(o Place) bool { return p.compare(o) < 0 }

func (p Place) compare(o Place) int {
	return cmp.Or(cmp.Compare(p.Index, o.Index), cmp.Compare(p.Number, o.Number))
}

// String is INDEX, or INDEX.NUMBER within an entry.
func (p Place) String() string {
	if p.Number == wholeEntry {
		return strconv.FormatUint(p.Index, 10)
	}
	return strconv.FormatUint(p.Index, 10) + "." + strconv.FormatUint(uint64(p.Number), 10)
}

// ParsePlace is the inverse of String, or ErrPlace.
func ParsePlace(s string) (Place, error) {
	first, second, within := strings.Cut(s, ".")
	index, err := strconv.ParseUint(first, 10, 64)
	p := PlaceAfter(index)
	if err == nil && within {
		var n uint64
		n, err = strconv.ParseUint(second, 10, 32)
		p.Number = uint32(n)
	}
	if err != nil || p.String() != s {
		return Place{}, ErrPlace
	}
	return p, nil
}
