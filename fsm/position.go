package fsm

import (
	"cmp"
	"math"
	"strconv"
	"strings"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// Position is how far a watch has come: behind the change of that number in the entry at that raft index. It means the same on
// every node.
type Position struct {
	Index  uint64
	Number uint32
}

// wholeEntry is the number that stands for all changes of an entry.
const wholeEntry = math.MaxUint32

// PositionAfter is behind everything that the entry at an index changed.
func PositionAfter(index uint64) Position { return Position{index, wholeEntry} }

func positionOf(p *fsmpb.Position) Position { return Position{p.GetIndex(), p.GetNumber()} }

// Before reports whether p comes before o.
func (p Position) Before(o Position) bool { return p.compare(o) < 0 }

func (p Position) compare(o Position) int {
	return cmp.Or(cmp.Compare(p.Index, o.Index), cmp.Compare(p.Number, o.Number))
}

// String is INDEX, or INDEX.NUMBER within an entry.
func (p Position) String() string {
	if p.Number == wholeEntry {
		return strconv.FormatUint(p.Index, 10)
	}
	return strconv.FormatUint(p.Index, 10) + "." + strconv.FormatUint(uint64(p.Number), 10)
}

// ParsePosition is the inverse of String, or ErrPosition.
func ParsePosition(s string) (Position, error) {
	first, second, within := strings.Cut(s, ".")
	index, err := strconv.ParseUint(first, 10, 64)
	p := PositionAfter(index)
	if err == nil && within {
		var n uint64
		n, err = strconv.ParseUint(second, 10, 32)
		p.Number = uint32(n)
	}
	if err != nil || p.String() != s {
		return Position{}, ErrPosition
	}
	return p, nil
}
