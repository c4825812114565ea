// Package history records what clients did and saw, as one Op for each call. It keeps them in memory for the checkers,
// and writes them as JSON lines for people.
package history

import (
	"strings"
	"time"
)

// Outcome is what a client saw of a call.
type Outcome string

// Outcomes. All but Unknown and Refused are decided: they have an audit row.
const (
	OK       Outcome = "ok"
	NotFound Outcome = "not_found"
	Denied   Outcome = "denied"
	Conflict Outcome = "conflict"
	Gone     Outcome = "gone"
	Shadowed Outcome = "shadowed"
	Unknown  Outcome = "unknown" // it may have been applied, or may still be
	Refused  Outcome = "refused" // it certainly had no effect, and may have no audit row
)

// Kinds of operations, as the audit names them.
const (
	Get      = "get"
	Put      = "put"
	Copy     = "copy" // of Source to Path, in one scope; has a describe row and a put row
	Delete   = "delete"
	Undelete = "undelete"
	List     = "list"
	Versions = "versions"
	Rotate   = "rotate" // several steps of a rotation, each with its own row
	Watch    = "watch"  // has a row for each time that it connects
	Use      = "use"    // a request through a broker; Got is the key that reached the service
)

// One agent uses the key at CappedPath, and may do so CapPerSecond times in each second of log time.
const (
	CappedPath   = "brokered/capped"
	CapPerSecond = 3
)

// LastWorker is the worker number of the final reads, which are made after all faults have ended.
const LastWorker = 999

// NewClientWorker is the worker number of the calls that each come from a new client.
const NewClientWorker = 998

// Op is one call of a client. Times are since the run began.
type Op struct {
	ID       int     `json:"id"`
	Workload string  `json:"workload"`
	Worker   int     `json:"worker"`
	Kind     string  `json:"kind"`
	Node     string  `json:"node,omitempty"` // the node that was asked; empty: any node, with retries
	Caller   string  `json:"caller"`         // SPIFFE ID
	Path     string  `json:"path"`
	Scope    string  `json:"scope,omitempty"`    // as it was given
	Value    string  `json:"value,omitempty"`    // that a put writes; each value is written once
	Source   string  `json:"source,omitempty"`   // the path that a copy reads
	Expected *uint64 `json:"expected,omitempty"` // of a put
	Asked    uint64  `json:"asked,omitempty"`    // the version that a get asks for; 0: the latest
	Trace    string  `json:"trace"`              // hexadecimal; all rows of the call have it
	Must     Outcome `json:"must,omitempty"`     // the only correct decided outcome; empty: the checkers decide

	Labels map[string]string `json:"-"` // of a put

	Start   time.Duration `json:"start"`
	End     time.Duration `json:"end"`
	Outcome Outcome       `json:"outcome"`
	Reason  string        `json:"reason,omitempty"`

	// The fields of the answer.
	Got      string  `json:"got,omitempty"`       // value
	Version  uint64  `json:"version,omitempty"`   // read or written
	GotScope string  `json:"got_scope,omitempty"` // the full scope
	Replayed bool    `json:"replayed,omitempty"`
	Items    []Item  `json:"items,omitempty"`  // the result of a list or of versions
	Events   []Event `json:"events,omitempty"` // what a watch delivered, whatever its outcome
}

// Resync is the kind of the event that tells a watcher that changes were lost.
const Resync = "resync"

// Event is a change or a resync that a watch delivered.
type Event struct {
	Kind    string `json:"kind"` // the kind of the operation that made the change, or Resync
	Path    string `json:"path,omitempty"`
	Scope   string `json:"scope,omitempty"`
	Version uint64 `json:"version,omitempty"`
	Time    int64  `json:"time"` // of the log entry, in Unix nanoseconds
}

// Item is a secret in a list, or a version in a list of versions.
type Item struct {
	Path    string `json:"path,omitempty"`
	Scope   string `json:"scope,omitempty"`
	Version uint64 `json:"version"`
	Current bool   `json:"current,omitempty"`
	Hidden  bool   `json:"hidden,omitempty"` // deleted or destroyed
}

// FullScope returns the scope that the answer names, or else the one that the call asked for. The default is the
// agent's scope.
func (o *Op) FullScope() string {
	switch {
	case o.GotScope != "":
		return o.GotScope
	case strings.HasPrefix(o.Scope, "spiffe://"):
		return o.Scope
	}
	agent := o.Caller[:strings.LastIndexByte(o.Caller, '/')+1]
	if o.Scope != "" {
		return agent + o.Scope
	}
	return agent + "*"
}

// Once reports whether the call was a single attempt at one node. It then has at most one row for each time that the
// node proposed it. A watch or a rotation makes several calls.
func (o *Op) Once() bool { return o.Node != "" && o.Kind != Watch && o.Kind != Rotate }

// Decided reports whether the client got the log's decision on the call.
func (o *Op) Decided() bool { return o.Outcome != Unknown && o.Outcome != Refused }

// Mutation reports whether the call is of a kind that changes a secret.
func (o *Op) Mutation() bool {
	return o.Kind == Put || o.Kind == Copy || o.Kind == Delete || o.Kind == Undelete
}
