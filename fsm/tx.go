package fsm

import (
	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// Table is the first byte of a row's key in the store. DESIGN.md describes the rest of each key, and store/DESIGN.md the store's own
// tables.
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
	TableSigners        Table = 'o' // one row: fsmpb.Signers
	TableHead           Table = 'R' // record key -> fsmpb.Head
	TableValue          Table = 'V' // record key + version -> fsmpb.Value
	TableLabels         Table = 'M' // record key + version -> fsmpb.Labels
	tableBinding        Table = 'B' // record key + version -> fsmpb.Binding
	TableSiblings       Table = 'S' // opaque(agent, path) -> fsmpb.Siblings
	TableDirectory      Table = 'D' // opaque(scope) + page -> fsmpb.Page
	TableUsage          Table = 'U' // opaque(agent or tenant) -> fsmpb.Usage
	tableCount          Table = 'N' // end of a window + opaque(tenant, path, window, agent) -> fsmpb.Count, or without an agent fsmpb.Counts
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
	// Opaque returns a 32-byte HMAC of the parts, so that names can be used as keys without being readable on disk.
	Opaque(domain string, parts ...string) []byte
}

// Tx is the transaction of one entry. Reads see the writes of the entry's earlier accesses.
type Tx interface {
	Rows
	Set(t Table, key []byte, m proto.Message)
	Delete(t Table, key []byte)
	// Erase deletes a row, and has the store remove its bytes from the disk soon. It is for destroyed values.
	Erase(t Table, key []byte)
	// DeleteBefore deletes all rows of a table whose keys are below this one.
	DeleteBefore(t Table, key []byte)
	// Current returns a record's head, or nil if there is none. The head may list only the current version, which lets the store
	// answer from memory for most records.
	Current(record []byte) *fsmpb.Head
	// Due returns up to most keys of TableExpiry that are due at the time by, earliest first, and whether more are due. It does not
	// see rows that this entry added.
	Due(by int64, most int) (keys [][]byte, more bool)
}
