package fsm

import (
	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// Table is the first byte of a row's key in the store. DESIGN.md has what follows it, and the
// tables that the store has for itself.
type Table byte

// The tables of the rules.
const (
	TableMeta           Table = 'm' // one row: fsmpb.Meta
	TableSettings       Table = 's' // one row: fsmpb.Settings
	TableMembers        Table = 'n' // one row: fsmpb.Members
	TableTokens         Table = 't' // one row: fsmpb.Tokens
	TableBlocked        Table = 'b' // one row: fsmpb.Blocked
	TableIdentity       Table = 'i' // one row: fsmpb.IdentityRules
	TableKeys           Table = 'k' // one row: fsmpb.Keys
	TableWitnessed      Table = 'w' // one row: fsmpb.Witnessed
	TableHead           Table = 'R' // record key -> fsmpb.Head
	TableValue          Table = 'V' // record key + version -> fsmpb.Value
	TableLabels         Table = 'M' // record key + version -> fsmpb.Labels
	TableSiblings       Table = 'S' // opaque(agent, path) -> fsmpb.Siblings
	TableDirectory      Table = 'D' // opaque(scope) + page -> fsmpb.Page
	TableUsage          Table = 'U' // opaque(agent or tenant) -> fsmpb.Usage
	TableRequestID      Table = 'q' // span of time + opaque(caller, request id) -> fsmpb.Remembered
	TableSecretRequests Table = 'r' // opaque(tenant) -> fsmpb.SecretRequests
	TableExpiry         Table = 'E' // time + opaque -> fsmpb.Expiry
	TableChangeLog      Table = 'L' // opaque(scope) -> fsmpb.ChangeLog
	TableChange         Table = 'C' // log key + number -> fsmpb.Change
)

// Rows is how the rules read the state. Reads return no errors: the store notes a failed read itself, and then discards the
// result.
type Rows interface {
	// Get reads a row into m, and reports whether there is one. m may be nil.
	Get(t Table, key []byte, m proto.Message) bool
	// Opaque turns what must not be readable on disk into a key of 32 bytes.
	Opaque(domain string, parts ...string) []byte
}

// Tx is the transaction of an entry: its rows are as the accesses before this one left them.
type Tx interface {
	Rows
	Set(t Table, key []byte, m proto.Message)
	Delete(t Table, key []byte)
	// Erase deletes a row that somebody destroyed: it is to leave the disk soon, too.
	Erase(t Table, key []byte)
	// DeleteBefore deletes all rows of a table whose keys are below this one.
	DeleteBefore(t Table, key []byte)
	// Current returns the head of a record, of whose versions it may have the current one
	// alone: the store knows that of most records without reading a row. nil: there is none.
	Current(record []byte) *fsmpb.Head
	// Due returns the keys of TableExpiry of what ends by a time, the earliest first: at most
	// so many of what was queued before this entry, and whether there is more.
	Due(by int64, most int) (keys [][]byte, more bool)
}
