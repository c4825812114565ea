package store

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm"
)

func fullKey(t fsm.Table, key []byte) []byte {
	k := make([]byte, 0, 1+len(key))
	return append(append(k, byte(t)), key...)
}

// tableBounds are the keys of a table.
func tableBounds(t fsm.Table) *pebble.IterOptions {
	return &pebble.IterOptions{LowerBound: []byte{byte(t)}, UpperBound: []byte{byte(t) + 1}}
}

// view reads the database as of one moment, through an iterator. A Pebble snapshot would do that too, but compactions preserve all
// that a snapshot can see, so a value destroyed meanwhile would stay on the disk.
type view struct{ *pebble.Iterator }

func (v view) Get(key []byte) ([]byte, io.Closer, error) {
	if !v.SeekPrefixGE(key) { // a prefix is a whole key here
		return nil, nil, cmp.Or(v.Error(), pebble.ErrNotFound)
	}
	value, err := v.ValueAndErr()
	return value, io.NopCloser(nil), err
}

func (v view) NewIter(o *pebble.IterOptions) (*pebble.Iterator, error) {
	return v.Clone(pebble.CloneOptions{IterOptions: o})
}

// reader reads rows of the database, or of a view of it.
type reader struct {
	db interface { // nil: it is closed
		Get(key []byte) ([]byte, io.Closer, error)
		NewIter(o *pebble.IterOptions) (*pebble.Iterator, error)
	}
	codec codec
}

// raw returns an opened row, or nil where there is none.
func (r reader) raw(key []byte) ([]byte, error) {
	if r.db == nil {
		return nil, ErrClosed
	}
	sealed, closer, err := r.db.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, nil
	}
	if pebble.IsCorruptionError(err) {
		return nil, damaged(err)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: read: %w", fsm.ErrCorrupt, err)
	}
	plaintext, err := r.codec.open(key, sealed)
	if closeErr := closer.Close(); err == nil && closeErr != nil {
		err = fmt.Errorf("%w: read: %w", fsm.ErrCorrupt, closeErr)
	}
	if plaintext == nil && err == nil {
		plaintext = []byte{} // an empty message
	}
	return plaintext, err
}

func (r reader) get(t fsm.Table, key []byte, m proto.Message) (bool, error) {
	plaintext, err := r.raw(fullKey(t, key))
	if err != nil || plaintext == nil {
		return false, err
	}
	return true, decode(plaintext, m)
}

// first is the lowest key of a table; nil where it has no row.
func (r reader) first(t fsm.Table) (key []byte, err error) {
	err = r.scan(tableBounds(t), func(it *pebble.Iterator) (bool, error) {
		key = slices.Clone(it.Key()[1:])
		return false, nil
	})
	return key, err
}

// iterate reads rows in the order of their keys. The caller closes the iterator.
func (r reader) iterate(o *pebble.IterOptions) (*pebble.Iterator, error) {
	if r.db == nil {
		return nil, ErrClosed
	}
	it, err := r.db.NewIter(o)
	return it, scanned(err)
}

// scan calls see at each row within the bounds, until it returns false.
func (r reader) scan(o *pebble.IterOptions, see func(*pebble.Iterator) (more bool, err error)) error {
	it, err := r.iterate(o)
	if err != nil {
		return err
	}
	for more := it.First(); more && err == nil; more = more && it.Next() {
		more, err = see(it)
	}
	return cmp.Or(err, scanned(it.Close()))
}

// scanned is the error of an iterator.
func scanned(err error) error {
	if err == nil || pebble.IsCorruptionError(err) {
		return damaged(err)
	}
	return fmt.Errorf("%w: scan: %w", fsm.ErrCorrupt, err)
}

// Opaque implements fsm.Rows.
func (r reader) Opaque(domain string, parts ...string) []byte {
	key := r.codec.keys.Opaque(domain, parts...)
	return key[:]
}

// fsmRows are rows for the functions of package fsm, which need not look for errors.
type fsmRows struct {
	reader
	failed error // the first error
}

// withRows calls fn with the rows. If a read failed, it returns that error in place of fn's result.
func (r reader) withRows(fn func(fsm.Rows) error) error {
	rows := &fsmRows{reader: r}
	err := fn(rows)
	if rows.failed != nil {
		return rows.failed
	}
	return err
}

// Get implements fsm.Rows.
func (r *fsmRows) Get(t fsm.Table, key []byte, m proto.Message) bool {
	row, err := r.raw(fullKey(t, key))
	if err == nil && row != nil && m != nil {
		err = decode(row, m)
	}
	if err != nil && r.failed == nil {
		r.failed = err
	}
	return err == nil && row != nil
}

var errRow = fmt.Errorf("%w: a row cannot be decoded", fsm.ErrCorrupt)

func decode(plaintext []byte, m proto.Message) error {
	if err := proto.Unmarshal(plaintext, m); err != nil {
		return errRow
	}
	return nil
}

// rowAt reads the row that an iterator stands on.
func (r reader) rowAt(it *pebble.Iterator, m proto.Message) error {
	sealed, err := it.ValueAndErr()
	if err != nil {
		return scanned(err)
	}
	plaintext, err := r.codec.open(it.Key(), sealed)
	if err != nil {
		return err
	}
	return decode(plaintext, m)
}
