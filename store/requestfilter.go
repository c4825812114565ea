package store

import (
	"encoding/binary"
	"maps"

	"github.com/cockroachdb/pebble/v2"

	"github.com/hexrdev/hexrd/fsm"
)

const (
	// A span's filter takes 2 MiB. Once it holds 1.7 million requests it lets 1 % of the
	// new ones through to the database, with 6 million a third.
	requestBits   = 1 << 24
	requestHashes = 4
)

// requestFilter is a Bloom filter for each span of requests. Nearly every change asks for a request that isn't there, which is what a
// database answers most slowly: with the filter, three nodes take about a fifth more puts from 256 workers. It may say that a request
// is there when it isn't, never the reverse, so nodes whose filters differ decide the same. Only Apply uses it.
type requestFilter map[uint32]*[requestBits / 64]uint64

// loadRequestFilter reads the keys of all requests that the store remembers. A node that has just started or installed a snapshot has
// to catch up, and never would if it applied changes more slowly than its leader.
func loadRequestFilter(r reader) (requestFilter, error) {
	f := requestFilter{}
	err := r.scan(tableBounds(fsm.TableRequestID), func(it *pebble.Iterator) (bool, error) {
		f.add(it.Key()[1:])
		return true, nil
	})
	return f, err
}

// requestBit is the i-th bit of a key. The key is an HMAC, so parts of it serve as hashes.
func requestBit(key []byte, i int) (word int, mask uint64) {
	bit := binary.BigEndian.Uint32(key[4+4*i:]) % requestBits
	return int(bit / 64), 1 << (bit % 64)
}

// mayContain is false where a row of table q certainly does not exist.
func (f requestFilter) mayContain(key []byte) bool {
	bits := f[binary.BigEndian.Uint32(key)]
	if bits == nil {
		return false
	}
	for i := range requestHashes {
		if word, mask := requestBit(key, i); bits[word]&mask == 0 {
			return false
		}
	}
	return true
}

func (f requestFilter) add(key []byte) {
	span := binary.BigEndian.Uint32(key)
	if f[span] == nil {
		f[span] = new([requestBits / 64]uint64)
	}
	for i := range requestHashes {
		word, mask := requestBit(key, i)
		f[span][word] |= mask
	}
}

// forget the spans before that of a key.
func (f requestFilter) forget(key []byte) {
	oldest := binary.BigEndian.Uint32(key)
	maps.DeleteFunc(f, func(span uint32, _ *[requestBits / 64]uint64) bool { return span < oldest })
}
