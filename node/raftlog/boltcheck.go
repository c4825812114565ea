package raftlog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"os"
	"slices"
)

// bbolt trusts the pages of its databases. Damage there is a panic in a goroutine of its own, a
// walk that never ends, or a key that is not found: a vote that raft has forgotten. So a database
// is checked before bbolt opens it. Its pages:
//
//	header   number 8 · flags 2 · elements 2 · pages that continue it 4
//	meta     header · magic 4 · version 4 · page size 4 · flags 4 · root 8 · sequence 8 · freelist 8 ·
//	         pages in use or free 8 · transaction 8 · FNV-1a of these 8
//	branch   header · for each element: offset 4 · key size 4 · page 8 · then the keys
//	leaf     header · for each element: flags 4 · offset 4 · key size 4 · value size 4 · then keys and values
//
// An offset counts from the element itself. The value of a bucket is the number of its root page and
// a sequence; where that number is 0, the page itself follows.
const (
	boltHeader  = 16
	boltElement = 16
	boltBucket  = 16

	boltBranch   = 1 // flags of a page
	boltLeaf     = 2
	boltIsBucket = 1 // flag of an element

	boltMagic    = 0xED0CDAED
	boltMetaSize = 64
	boltSizeAt   = 8 // in a meta page, behind its header
	boltRootAt   = 16
	boltPagesAt  = 40
	boltTxAt     = 48
	boltSumAt    = 56
)

// boltContent lists the keys that a database may hold in each bucket, and its buckets under "". nil: any.
type boltContent map[string][]string

// checkBolt refuses a database with a damaged page. Both meta pages must be good. bbolt writes them alternately, and if the newer one
// is damaged it silently goes back one transaction, so this node could vote twice. A crash can't tear a meta page, since its content
// is smaller than a sector.
func checkBolt(path string, content boltContent) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	newest, err := readBoltMeta(f, 0)
	if err == nil {
		var second []byte
		second, err = readBoltMeta(f, int64(binary.LittleEndian.Uint32(newest[boltSizeAt:])))
		if err == nil && binary.LittleEndian.Uint64(second[boltTxAt:]) > binary.LittleEndian.Uint64(newest[boltTxAt:]) {
			newest = second
		}
	}
	if err == nil {
		err = checkBoltPages(f, newest, content)
	}
	if errors.Is(err, io.EOF) {
		err = fmt.Errorf("%w: %s is truncated", ErrDamaged, path)
	}
	return err
}

func readBoltMeta(f *os.File, at int64) ([]byte, error) {
	meta := make([]byte, boltMetaSize)
	if _, err := f.ReadAt(meta, at+boltHeader); err != nil {
		return nil, err
	}
	sum := fnv.New64a()
	_, _ = sum.Write(meta[:boltSumAt])
	if binary.LittleEndian.Uint32(meta) != boltMagic || binary.LittleEndian.Uint64(meta[boltSumAt:]) != sum.Sum64() {
		return nil, fmt.Errorf("%w: a meta page of %s", ErrDamaged, f.Name())
	}
	return meta, nil
}

// boltPages reads the pages that are in use, each once.
type boltPages struct {
	f       *os.File
	content boltContent
	size    int64  // of a page
	count   uint64 // pages in use or free
	seen    map[uint64]bool
}

func checkBoltPages(f *os.File, meta []byte, content boltContent) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	p := &boltPages{
		f: f, content: content, size: int64(binary.LittleEndian.Uint32(meta[boltSizeAt:])),
		count: binary.LittleEndian.Uint64(meta[boltPagesAt:]), seen: map[uint64]bool{},
	}
	if p.size < boltHeader+boltMetaSize || p.count > uint64(info.Size()/p.size) {
		return p.damaged()
	}
	return p.checkPage(binary.LittleEndian.Uint64(meta[boltRootAt:]), &boltCursor{})
}

func (p *boltPages) damaged() error { return fmt.Errorf("%w: a page of %s", ErrDamaged, p.f.Name()) }

// boltCursor is how far the check has come in a bucket: keys must ascend.
type boltCursor struct {
	bucket string // "": the database itself, whose keys are the names of its buckets
	last   []byte
}

// checkPage checks a page and all below it.
func (p *boltPages) checkPage(number uint64, cursor *boltCursor) error {
	page, err := p.read(number)
	if err != nil {
		return err
	}
	_, err = p.checkElements(page, cursor)
	return err
}

// read returns a page with those that continue it.
func (p *boltPages) read(number uint64) ([]byte, error) {
	if number < 2 || number >= p.count {
		return nil, p.damaged()
	}
	page, at := make([]byte, p.size), int64(number)*p.size
	if _, err := p.f.ReadAt(page, at); err != nil {
		return nil, err
	}
	more := uint64(binary.LittleEndian.Uint32(page[12:]))
	if binary.LittleEndian.Uint64(page) != number || number+more >= p.count {
		return nil, p.damaged()
	}
	for n := number; n <= number+more; n++ {
		if p.seen[n] {
			return nil, p.damaged()
		}
		p.seen[n] = true
	}
	if more == 0 {
		return page, nil
	}
	page = append(page, make([]byte, int64(more)*p.size)...)
	_, err := p.f.ReadAt(page[p.size:], at+p.size)
	return page, err
}

// checkElements checks what a page holds, and returns where that ends. Keys and values follow the elements without a gap.
func (p *boltPages) checkElements(page []byte, cursor *boltCursor) (next uint64, err error) {
	flags, count := binary.LittleEndian.Uint16(page[8:]), int(binary.LittleEndian.Uint16(page[10:]))
	next = uint64(boltHeader + boltElement*count) // where the next key begins
	if flags != boltBranch && flags != boltLeaf || count == 0 && cursor.bucket == "" || next > uint64(len(page)) {
		return 0, p.damaged()
	}
	for i := range count {
		at := boltHeader + boltElement*i
		field := func(n int) uint64 { return uint64(binary.LittleEndian.Uint32(page[at+4*n:])) }
		if flags == boltBranch {
			if uint64(at)+field(0) != next || next+field(1) > uint64(len(page)) {
				return 0, p.damaged()
			}
			next += field(1)
			err = p.checkPage(binary.LittleEndian.Uint64(page[at+8:]), cursor)
		} else {
			end := next + field(2) + field(3)
			if uint64(at)+field(1) != next || end > uint64(len(page)) {
				return 0, p.damaged()
			}
			err = p.checkKey(page[next:next+field(2)], page[next+field(2):end], field(0) == boltIsBucket, cursor)
			next = end
		}
		if err != nil {
			return 0, err
		}
	}
	return next, nil
}

// checkKey checks a key, and the bucket that it may stand for. Buckets hold no buckets.
func (p *boltPages) checkKey(key, value []byte, isBucket bool, cursor *boltCursor) error {
	known := p.content == nil || slices.Contains(p.content[cursor.bucket], string(key))
	if !known || len(key) == 0 || bytes.Compare(cursor.last, key) >= 0 || isBucket != (cursor.bucket == "") {
		return p.damaged()
	}
	cursor.last = key
	if !isBucket {
		return nil
	}
	if len(value) < boltBucket {
		return p.damaged()
	}
	if root := binary.LittleEndian.Uint64(value); root != 0 {
		return p.checkPage(root, &boltCursor{bucket: string(key)})
	}
	if len(value) < boltBucket+boltHeader {
		return p.damaged()
	}
	end, err := p.checkElements(value[boltBucket:], &boltCursor{bucket: string(key)})
	if err == nil && end != uint64(len(value)-boltBucket) { // or a number of elements that became 0 would be an empty bucket
		err = p.damaged()
	}
	return err
}
