package audit

import (
	"encoding/binary"
	"fmt"
	"math"

	"golang.org/x/crypto/cryptobyte"
)

const (
	rowFormat   = 1
	tokenDigest = 32
)

// Limits of a row's fields, in bytes.
const (
	MaxNode   = 63
	MaxCaller = 2048
	MaxPath   = 512
	MaxScope  = 2048
	MaxPeer   = 64
	MaxDetail = 1024
)

// Phrases in a row's Detail.
const (
	DetailCanary     = "canary"                    // of the put of one
	DetailEnds       = "destroyed after "          // and the time, of a put with a TTL
	DetailRenewal    = "renewal"                   // of the rotation rows that a broker causes when it refreshes an OAuth grant
	DetailOneVersion = "one version"               // of a delete or an undelete that leaves the other versions as they are
	DetailBlocked    = "the caller is blocked now" // at the end, of the read of a canary
)

// Row is the record of one decided attempt. What is not a field here can't get
// into the audit.
type Row struct {
	Index       uint64
	Time        int64 // of the entry, unix nanoseconds
	Node        string
	Caller      string // SPIFFE ID
	TakenFor    string // the identity that a rule gives the caller; empty if no rule applied
	SVID        SVIDKind
	TokenDigest []byte // SHA-256 of a JWT-SVID, or empty
	Operation   Operation
	Path        string
	Scope       string
	Outcome     Outcome
	Version     uint64
	Peer        string
	RequestID   [16]byte
	TraceID     [16]byte
	Detail      string // what an operation changed, e.g. a node ID or a setting
	Salt        [16]byte
}

// AppendRow appends the row's encoding: a format byte, then every field in the
// order of Row, big-endian, strings with a 16-bit length. It is canonical:
// equal rows have equal encodings, and DecodeRow accepts no other.
func AppendRow(dst []byte, r *Row) ([]byte, error) {
	if err := r.check(); err != nil {
		return nil, err
	}
	dst = append(dst, rowFormat)
	dst = binary.BigEndian.AppendUint64(dst, r.Index)
	dst = binary.BigEndian.AppendUint64(dst, uint64(r.Time))
	dst = appendString(dst, r.Node)
	dst = appendString(dst, r.Caller)
	dst = appendString(dst, r.TakenFor)
	dst = append(dst, byte(r.SVID))
	dst = appendString(dst, string(r.TokenDigest))
	dst = append(dst, byte(r.Operation))
	dst = appendString(dst, r.Path)
	dst = appendString(dst, r.Scope)
	dst = append(dst, byte(r.Outcome))
	dst = binary.BigEndian.AppendUint64(dst, r.Version)
	dst = appendString(dst, r.Peer)
	dst = append(dst, r.RequestID[:]...)
	dst = append(dst, r.TraceID[:]...)
	dst = appendString(dst, r.Detail)
	return append(dst, r.Salt[:]...), nil
}

func appendString(dst []byte, s string) []byte {
	return append(binary.BigEndian.AppendUint16(dst, uint16(len(s))), s...)
}

func (r *Row) check() error {
	for _, f := range []struct {
		name string
		n    int
		max  int
	}{
		{"node", len(r.Node), MaxNode}, {"caller", len(r.Caller), MaxCaller}, {"taken for", len(r.TakenFor), MaxCaller}, {"path", len(r.Path), MaxPath},
		{"scope", len(r.Scope), MaxScope}, {"peer", len(r.Peer), MaxPeer}, {"detail", len(r.Detail), MaxDetail},
	} {
		if f.n > f.max {
			return fmt.Errorf("%w: %s is longer than %d bytes", ErrRow, f.name, f.max)
		}
	}
	switch {
	case r.Time < 0:
		return fmt.Errorf("%w: time before 1970", ErrRow)
	case !r.SVID.Valid() || !r.Operation.Valid() || !r.Outcome.Valid():
		return fmt.Errorf("%w: unknown SVID kind, operation or outcome", ErrRow)
	case len(r.TokenDigest) != 0 && len(r.TokenDigest) != tokenDigest:
		return fmt.Errorf("%w: token digest", ErrRow)
	}
	return nil
}

// DecodeRow reads a row. It accepts exactly what AppendRow writes.
func DecodeRow(b []byte) (Row, error) {
	in := cryptobyte.String(b)
	var format uint8
	if !in.ReadUint8(&format) || format == 0 {
		return Row{}, ErrRow
	} else if format != rowFormat {
		return Row{}, ErrRowFormat
	}
	text := func(out *string) bool {
		var s cryptobyte.String
		ok := in.ReadUint16LengthPrefixed(&s)
		*out = string(s)
		return ok
	}
	var r Row
	var at uint64
	var digest string
	ok := in.ReadUint64(&r.Index) && in.ReadUint64(&at) && text(&r.Node) && text(&r.Caller) && text(&r.TakenFor) &&
		in.ReadUint8((*uint8)(&r.SVID)) && text(&digest) && in.ReadUint8((*uint8)(&r.Operation)) && text(&r.Path) && text(&r.Scope) &&
		in.ReadUint8((*uint8)(&r.Outcome)) && in.ReadUint64(&r.Version) && text(&r.Peer) &&
		in.CopyBytes(r.RequestID[:]) && in.CopyBytes(r.TraceID[:]) && text(&r.Detail) && in.CopyBytes(r.Salt[:])
	if !ok || !in.Empty() || at > math.MaxInt64 {
		return Row{}, ErrRow
	}
	r.Time, r.TokenDigest = int64(at), append([]byte(nil), digest...) // nil if there is none
	return r, r.check()
}
