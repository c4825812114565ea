package fsm

import (
	"fmt"
	"maps"
	"slices"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/settings"
)

// Import is a part of the state that a converted cluster starts with. It is written offline, and never appears in a log: other
// nodes get it with a snapshot. Quotas and limits don't apply, since the old cluster has already accepted the data.
type Import struct {
	// First initializes the cluster at the time First.Seen. It is a bootstrap access, and only the first part has one.
	First    *fsmpb.Access
	Settings map[string]string
	Blocks   []string
	Secrets  []ImportedSecret
}

// ImportedSecret is a record with its history. Apply takes ownership of Head.
type ImportedSecret struct {
	Head   *fsmpb.Head
	Values map[uint64]ImportedValue // by version, for each one that is not destroyed
}

// ImportedValue is a version's value, sealed for its record and RequestID, and its labels.
type ImportedValue struct {
	Sealed, RequestID []byte
	Labels            map[string]string
}

// Apply writes the part to t as if it were the log entry at index, and returns the new state and the audit rows to append.
func (in Import) Apply(t Tx, before *State, index, term uint64) (*State, []audit.Row, error) {
	st := *before
	st.Index, st.Term = index, term
	x := &access{t: t, st: &st, a: in.First}
	var rows []audit.Row
	if in.First != nil {
		x.operation, st.Time = operationOf(in.First), in.First.GetSeen()
		r := x.bootstrap(in.First.GetBootstrap())
		r.Row, r.Time = st.Size, st.Time
		rows = append(rows, x.row(r))
		st.Size++
	}
	for _, name := range slices.Sorted(maps.Keys(in.Settings)) {
		chosen, err := settings.With(st.chosen, name, in.Settings[name])
		if err != nil {
			return nil, nil, fmt.Errorf("setting %s: %w", name, err)
		}
		st.chosen, st.Settings = chosen, settings.Effective(chosen)
	}
	for _, subject := range in.Blocks {
		if !st.block(subject, maxBlocks) {
			return nil, nil, refuse("too many blocks")
		}
	}
	for _, s := range in.Secrets {
		if err := x.importSecret(s); err != nil {
			return nil, nil, err
		}
	}
	st.save(t, before)
	return &st, rows, nil
}

// importSecret writes a record, and all rows that operations would have derived from it.
func (x *access) importSecret(s ImportedSecret) error {
	scope, err := parseFullScope(s.Head.GetScope(), x.st.TrustDomain)
	if err != nil {
		return err
	}
	r := x.record(scope, s.Head.GetPath())
	if r.head != nil {
		return refuse("a secret is imported twice")
	}
	r.head = s.Head
	for _, v := range r.head.GetVersions() {
		if v.GetDestroyed() {
			continue
		}
		value := s.Values[v.GetVersion()]
		x.storeVersion(r, v, value.Sealed, value.RequestID, value.Labels)
		if at := v.GetExpiresAt(); at != 0 {
			x.expire(at, &fsmpb.Expiry{Kind: fsmpb.Expiry_KIND_VERSION_END, Key: r.key})
		}
	}
	switch {
	case r.head.GetDeletedAt() != 0:
		x.schedulePurge(r)
	case r.head.GetOverdue():
		x.setOverdue(r, true)
	case r.head.GetDueAt() != 0:
		x.expire(r.head.GetDueAt(), rotationDue(r))
	}
	x.save(r)
	x.t.Set(TableChangeLog, ChangeLogKey(x.t, scope.String()), &fsmpb.ChangeLog{}) // a get skips a scope that has none
	return nil
}
