package fsm

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/seal"
)

const domainRecord = "record"

// record is one secret: a path in a scope. Its head is the row that lists its versions.
type record struct {
	key   []byte
	scope Scope
	path  string
	head  *fsmpb.Head // nil: never put
	owed  usage       // change of usage that save will charge to the scope
	was   listState   // before it was changed
}

// listState is the part of a record's state that other rows depend on: the directory of its scope, the usage, and the count
// of siblings.
type listState struct{ listed, undeleted bool }

func (r *record) listState() listState {
	return listState{r.listed(), r.present() && r.deletedAt() == 0}
}

func recordKey(t Rows, s Scope, path string) []byte {
	return t.Opaque(domainRecord, s.String(), path)
}

// record reads a record, with all of its versions.
func (x *access) record(s Scope, path string) *record {
	r := &record{key: recordKey(x.t, s, path), scope: s, path: path}
	var h fsmpb.Head
	if x.t.Get(TableHead, r.key, &h) {
		r.head = &h
	}
	r.was = r.listState()
	return r
}

// recordToRead reads a record whose head may list only the current version. Saving it would lose the others, so it must not be saved.
func (x *access) recordToRead(s Scope, path string) *record {
	scope := s.String()
	if !x.t.Get(TableChangeLog, ChangeLogKey(x.t, scope), nil) { // nothing was ever put there, as in the scopes of most processes
		return noRecord
	}
	key := x.t.Opaque(domainRecord, scope, path)
	return &record{key: key, scope: s, path: path, head: x.t.Current(key)}
}

// noRecord is what recordToRead finds in a scope that was never used. It is shared, and must not be changed.
var noRecord = &record{}

// recordOf reads a record by its key. It returns nil if there is none.
func (x *access) recordOf(key []byte) *record { return readRecord(x.t, key, x.st.TrustDomain) }

func readRecord(t Rows, key []byte, trustDomain string) *record {
	var h fsmpb.Head
	if !t.Get(TableHead, key, &h) {
		return nil
	}
	s, err := parseFullScope(h.GetScope(), trustDomain)
	if err != nil {
		return nil
	}
	r := &record{key: key, scope: s, path: h.GetPath(), head: &h}
	r.was = r.listState()
	return r
}

func (x *access) value(r *record, version uint64) *fsmpb.Value {
	var v fsmpb.Value
	x.t.Get(TableValue, valueKey(r.key, version), &v)
	return &v
}

func (x *access) setValue(r *record, version uint64, sealed, requestID []byte) {
	digest := seal.Digest(sealed)
	x.t.Set(TableValue, valueKey(r.key, version), &fsmpb.Value{Sealed: sealed, Digest: digest[:], RequestId: requestID})
}

// labels reads a version's labels. They have their own row because every access reads the head, and many labels would take longer to
// decode than the rest of it.
func (r *record) labels(t Rows, v *fsmpb.VersionMeta) map[string]string {
	var row fsmpb.Labels
	if v.GetLabelled() {
		t.Get(TableLabels, valueKey(r.key, v.GetVersion()), &row)
	}
	return row.GetLabels()
}

// secret returns a version's metadata for a result, without the value.
func (r *record) secret(t Rows, v *fsmpb.VersionMeta) *fsmpb.Secret {
	return &fsmpb.Secret{
		Path: r.path, Scope: r.scope.String(), Version: v.GetVersion(), CreatedAt: v.GetCreatedAt(), Labels: r.labels(t, v), DeletedAt: r.head.GetDeletedAt(),
		ByProvisioner: r.head.GetByProvisioner(), Size: v.GetSize(),
		Rotation: r.head.GetPeriod(), RotationDue: r.head.GetDueAt(), Overdue: r.head.GetOverdue(),
		Binding: r.head.GetBinding(), Role: v.GetRole(), ExpiresAt: v.GetExpiresAt(), Destroyed: v.GetDestroyed(), Object: v.GetObject(),
	}
}

// metadata is what list and describe show of a record that is listed. A version that has expired by now counts as destroyed, even
// before the sweep.
func (r *record) metadata(t Rows, now int64) *fsmpb.Secret {
	if !r.present() {
		return &fsmpb.Secret{
			Path: r.path, Scope: r.scope.String(), Version: r.head.GetVersion(), CreatedAt: r.head.GetCurrentSince(),
			Binding: r.head.GetBinding(), Limit: r.head.GetLimit(), Destroyed: true, OnlyBinding: true,
		}
	}
	secret := r.secret(t, r.version(0))
	secret.Destroyed = secret.GetDestroyed() || endedBy(r.version(0), now)
	secret.DeletedAt, secret.VersionDeleted = r.deletedAt(), r.deletedAt() != r.head.GetDeletedAt()
	secret.Limit = r.head.GetLimit()
	return secret
}

// listed reports whether the record is in its scope's directory, and counts towards the quota. A binding stays listed after its last
// version is gone, since it still decides what the next put does.
func (r *record) listed() bool { return r.present() || r.head.GetBinding() != nil }

// present reports whether the record has a version that is not destroyed.
func (r *record) present() bool {
	for _, v := range r.head.GetVersions() {
		if !v.GetDestroyed() {
			return true
		}
	}
	return false
}

// provided reports whether the last writer was a provisioner.
func (r *record) provided() bool { return r.head.GetByProvisioner() }

// live reports whether a get would find the record's current version.
func (x *access) live(r *record) bool { return r.liveAt(x.st.Time) }

func (r *record) liveAt(now int64) bool {
	if r.head.GetDeletedAt() != 0 {
		return false
	}
	v := r.version(0)
	return v != nil && !v.GetDestroyed() && v.GetDeletedAt() == 0 && !endedBy(v, now)
}

// CurrentVersion is the version that a get reads; nil where none is kept.
func CurrentVersion(h *fsmpb.Head) *fsmpb.VersionMeta { return (&record{head: h}).version(0) }

// version returns the metadata of version n (0: the current one), or nil if that version is not kept.
func (r *record) version(n uint64) *fsmpb.VersionMeta {
	if n == 0 {
		n = r.current()
	}
	i, found := slices.BinarySearchFunc(r.head.GetVersions(), n, func(v *fsmpb.VersionMeta, n uint64) int { return cmp.Compare(v.GetVersion(), n) })
	if !found {
		return nil
	}
	return r.head.GetVersions()[i]
}

// current returns the number of the version that a get reads. That is the latest version, unless a rotation staged the latest and has
// not committed it.
func (r *record) current() uint64 {
	if n := r.head.GetCurrent(); n != 0 {
		return n
	}
	return r.head.GetVersion()
}

// setCurrent makes a version the one that a get reads, from now on.
func (x *access) setCurrent(r *record, v *fsmpb.VersionMeta) {
	r.head.Current, r.head.CurrentSince = v.GetVersion(), x.st.Time
	if v.GetVersion() == r.head.GetVersion() {
		r.head.Current = 0
	}
	x.scheduleRotation(r)
}

// ended reports whether a version's TTL or grace period is over.
func (x *access) ended(v *fsmpb.VersionMeta) bool { return endedBy(v, x.st.Time) }

func endedBy(v *fsmpb.VersionMeta, now int64) bool {
	return v.GetExpiresAt() != 0 && v.GetExpiresAt() <= now
}

// prune drops the oldest versions that are more than the limit, but never the
// current one, a pending one, or the one that the last rotation replaced, while its
// grace lasts.
func (x *access) prune(r *record) {
	for i := 0; i < len(r.head.Versions) && uint64(len(r.head.Versions)) > x.st.Settings.GetVersionsKept(); {
		v := r.head.Versions[i]
		if n := v.GetVersion(); n == r.current() || n == r.head.GetRotation().GetPending() || n == r.head.GetPrevious() && !x.ended(v) {
			i++
			continue
		}
		x.dropVersion(r, v, x.t.Delete) // not Erase, or every put would cause a compaction
		r.head.Versions = slices.Delete(r.head.Versions, i, i+1)
	}
}

func valueKey(record []byte, version uint64) []byte {
	return binary.BigEndian.AppendUint64(slices.Clone(record), version)
}

// save writes a changed record's head, and updates the rows that follow from it: the directories, the siblings and the usage.
func (x *access) save(r *record) {
	is := r.listState()
	switch {
	case is.listed && !r.was.listed:
		r.owed.secrets++
		d := x.directory(r.scope)
		first := d.empty()
		if d.add(r.path); first {
			x.indexScope(r.scope)
		}
	case !is.listed && r.was.listed:
		r.owed.secrets--
		d := x.directory(r.scope)
		if d.remove(r.path); d.empty() {
			x.indexScope(r.scope)
		}
	}
	if r.scope.Kind() == ScopeProcess && is.undeleted != r.was.undeleted {
		change := int64(-1)
		if is.undeleted {
			change = 1
		}
		x.countSiblings(r, change)
	}
	r.was = is
	if r.owed != (usage{}) {
		x.charge(r.scope, r.owed)
		r.owed = usage{}
	}
	x.t.Set(TableHead, r.key, r.head)
}

// addVersion gives the record its next version; its bytes are charged.
func (x *access) addVersion(r *record, sealed []byte, size uint64, labels map[string]string) *fsmpb.VersionMeta {
	r.head.Version++
	v := &fsmpb.VersionMeta{Version: r.head.Version, CreatedAt: x.st.Time, Size: size, Brokered: r.head.GetBinding() != nil}
	r.head.Versions = append(r.head.Versions, v)
	x.storeVersion(r, v, sealed, x.a.GetRequestId(), labels)
	return v
}

// storeVersion writes a version's value and labels, and counts the value towards its key and the quota.
func (x *access) storeVersion(r *record, v *fsmpb.VersionMeta, sealed, requestID []byte, labels map[string]string) {
	v.ValueKey, _ = seal.ValueKeyID(sealed)
	if v.Labelled = len(labels) > 0; v.Labelled {
		x.t.Set(TableLabels, valueKey(r.key, v.Version), &fsmpb.Labels{Labels: labels})
	}
	x.st.countVersions(v.ValueKey, 1)
	x.setValue(r, v.Version, sealed, requestID)
	r.owed.bytes += int64(v.Size)
}

// dropVersion deletes a version's value and refunds its bytes to the quota. remove is Tx.Erase for a destroyed version, and Tx.Delete
// for a pruned one.
func (x *access) dropVersion(r *record, v *fsmpb.VersionMeta, remove func(Table, []byte)) {
	if v.GetDestroyed() {
		return
	}
	key := valueKey(r.key, v.GetVersion())
	remove(TableValue, key)
	if v.GetLabelled() {
		x.t.Delete(TableLabels, key)
	}
	x.forgetBinding(r, v)
	x.cancelEnd(r, v)
	v.Destroyed, v.Pending, v.Labelled = true, false, false
	x.st.countVersions(v.GetValueKey(), -1)
	r.owed.bytes -= int64(v.GetSize())
}

// purge destroys all versions. The head stays, so that version numbers never start again.
func (x *access) purge(r *record) {
	x.empty(r)
	x.save(r)
}

// empty destroys all versions, and leaves saving the record to the caller. It keeps the binding, so that the key which replaces an
// expired or deleted one is brokered too.
func (x *access) empty(r *record) {
	for _, v := range r.head.GetVersions() {
		x.dropVersion(r, v, x.t.Erase)
	}
	x.unscheduleRotation(r)
	r.head.Versions, r.head.DeletedAt, r.head.ByProvisioner = nil, 0, false
	r.head.Current, r.head.Rotation, r.head.Period, r.head.ClientSecret = 0, nil, 0, 0
	if x.st.Level >= 2 {
		r.head.Emptied = r.head.GetVersion()
	}
}
