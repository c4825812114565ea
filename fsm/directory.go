package fsm

import (
	"encoding/binary"
	"slices"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// pagePaths is how many paths a page of a directory holds at most. Every node writes a whole page
// for each new path, and that counts as one access, so a page of the longest paths must be small.
const pagePaths = 32

// directory is a scope's ordered set of paths: those of its records that are listed,
// deleted ones too. It is a B+tree, so that a put changes one page, a listing by prefix
// reads the pages that it shows, and each row is small however many paths there are. overdue.go uses one for record keys,
// and scopeindex.go for scopes.
type directory struct {
	t   Tx
	key []byte
}

func (x *access) directory(s Scope) directory { return directory{x.t, directoryKey(x.t, s.String())} }

func directoryKey(r Rows, scope string) []byte { return r.Opaque("directory", scope) }

func pageKey(directory []byte, number uint64) []byte {
	return binary.BigEndian.AppendUint64(slices.Clone(directory), number)
}

func (d directory) set(number uint64, p *fsmpb.Page) {
	d.t.Set(TableDirectory, pageKey(d.key, number), p)
}

func (d directory) empty() bool { return !d.t.Get(TableDirectory, pageKey(d.key, 0), nil) }

// childFor is the position of the child that a path belongs to; of a leaf it means nothing.
func childFor(p *fsmpb.Page, path string) int {
	i, found := slices.BinarySearch(p.GetPaths(), path)
	if found {
		return i
	}
	return i - 1
}

// step is a page on the way from the root to a leaf, and which child comes next.
type step struct {
	*fsmpb.Page
	number uint64
	child  int
}

// stepsTo returns the pages from the root to the leaf that a path belongs in.
func (d directory) stepsTo(path string) (way []step) {
	for number := uint64(0); ; {
		s := step{Page: &fsmpb.Page{}, number: number}
		d.t.Get(TableDirectory, pageKey(d.key, number), s.Page)
		s.child = childFor(s.Page, path)
		way = append(way, s)
		if len(s.Children) == 0 {
			return way
		}
		number = s.Children[s.child]
	}
}

// add puts a path in. A page that is full is split in two, which can fill the page above.
func (d directory) add(path string) {
	way := d.stepsTo(path)
	root, leaf := way[0], way[len(way)-1]
	at, found := slices.BinarySearch(leaf.Paths, path)
	if found {
		return
	}
	leaf.Paths = slices.Insert(leaf.Paths, at, path)
	for i := len(way) - 1; i > 0; i-- {
		page, above := way[i], way[i-1]
		if len(page.Paths) <= pagePaths {
			d.set(page.number, page.Page)
			return
		}
		first, upper := d.split(root, page)
		d.set(page.number, page.Page)
		above.Paths = slices.Insert(above.Paths, above.child+1, first)
		above.Children = slices.Insert(above.Children, above.child+1, upper)
		d.set(0, root.Page) // it has the last number
	}
	if len(root.Paths) > pagePaths { // it stays the root, above its two halves
		first, upper := d.split(root, root)
		root.Last++
		d.set(root.Last, &fsmpb.Page{Paths: root.Paths, Children: root.Children})
		root.Paths, root.Children = []string{"", first}, []uint64{root.Last, upper}
	}
	d.set(0, root.Page)
}

// split moves the upper half of a page to a new one, and returns where that begins and
// its number.
func (d directory) split(root, page step) (first string, number uint64) {
	half := len(page.Paths) / 2
	upper := &fsmpb.Page{Paths: slices.Clone(page.Paths[half:])}
	page.Paths = page.Paths[:half]
	if len(page.Children) > 0 {
		upper.Children = slices.Clone(page.Children[half:])
		page.Children = page.Children[:half]
	}
	first = upper.Paths[0]
	if len(upper.Children) > 0 {
		upper.Paths[0] = ""
	}
	root.Last++
	d.set(root.Last, upper)
	return first, root.Last
}

// remove takes a path out, and pages that are empty then.
func (d directory) remove(path string) {
	way := d.stepsTo(path)
	leaf := way[len(way)-1]
	at, found := slices.BinarySearch(leaf.Paths, path)
	if !found {
		return
	}
	leaf.Paths = slices.Delete(leaf.Paths, at, at+1)
	for i := len(way) - 1; ; i-- {
		page := way[i]
		if len(page.Paths) > 0 {
			d.set(page.number, page.Page)
			return
		}
		d.t.Delete(TableDirectory, pageKey(d.key, page.number))
		if i == 0 {
			return
		}
		above := way[i-1]
		above.Paths = slices.Delete(above.Paths, above.child, above.child+1)
		above.Children = slices.Delete(above.Children, above.child, above.child+1)
		if len(above.Paths) > 0 {
			above.Paths[0] = ""
		}
	}
}

// scan calls fn with each path that is not less than from, in order. It stops and returns false as soon as fn does.
func scan(r Rows, directory []byte, page uint64, from string, fn func(path string) bool) (more bool) {
	var p fsmpb.Page
	r.Get(TableDirectory, pageKey(directory, page), &p)
	if len(p.GetChildren()) == 0 {
		return scanSorted(p.GetPaths(), from, fn)
	}
	for _, child := range p.GetChildren()[childFor(&p, from):] {
		if !scan(r, directory, child, from, fn) {
			return false
		}
	}
	return true
}

// scanSorted is scan for paths in memory.
func scanSorted(paths []string, from string, fn func(path string) bool) (more bool) {
	at, _ := slices.BinarySearch(paths, from)
	return !slices.ContainsFunc(paths[at:], func(path string) bool { return !fn(path) })
}
