package store

import (
	"math"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/seal"
)

// cachedVersions bounds the cache: it takes some 100 MiB then.
const cachedVersions = 3 << 19

// currentVersions is a cache of the records' current versions. A get needs no
// more of a record than this, and in a large store most gets would otherwise read and
// open a head from the disk: with 100,000 secrets, three nodes answer
// about a quarter more gets with the cache. Only Apply uses it.
//
// It has no pointers, so the garbage collector skips it. It holds only plain records. Deleted records and versions, canaries, and
// records with labels, a binding, a cloud role, an expiry or a rotation schedule are read from their heads.
type currentVersions map[recordID]currentVersion

// recordID is the first half of a record's key, which is an HMAC.
type recordID [16]byte

type currentVersion struct {
	createdAt     int64
	version       uint32
	size          uint32
	byProvisioner bool
	object        bool
}

// keep remembers a record's current version as its head has it now, or forgets it.
func (c currentVersions) keep(record []byte, h *fsmpb.Head) {
	id := recordID(record)
	v, plain := plainVersion(h)
	if !plain {
		delete(c, id)
		return
	}
	if _, known := c[id]; !known && len(c) >= cachedVersions {
		for other := range c { // any one makes room
			delete(c, other)
			break
		}
	}
	c[id] = v
}

// plainVersion returns a head's current version, and false if a get would need more than a currentVersion holds.
func plainVersion(h *fsmpb.Head) (currentVersion, bool) {
	v := fsm.CurrentVersion(h)
	if v == nil || v.GetDestroyed() || v.GetPending() || v.GetBrokered() || v.GetRole() != nil || v.GetCanary() != 0 || v.GetExpiresAt() != 0 || v.GetLabelled() ||
		h.GetDeletedAt() != 0 || v.GetDeletedAt() != 0 || h.GetPeriod() != 0 || h.GetDueAt() != 0 || h.GetOverdue() ||
		v.GetSize() > seal.MaxValue || v.GetVersion() > math.MaxUint32 {
		return currentVersion{}, false
	}
	return currentVersion{
		createdAt: v.GetCreatedAt(), version: uint32(v.GetVersion()), size: uint32(v.GetSize()), byProvisioner: h.GetByProvisioner(), object: v.GetObject(),
	}, true
}

// head builds a head that lists only the current version. It returns nil if the record is not in the cache.
func (c currentVersions) head(record []byte) *fsmpb.Head {
	v, known := c[recordID(record)]
	if !known {
		return nil
	}
	return &fsmpb.Head{Version: uint64(v.version), ByProvisioner: v.byProvisioner, Versions: []*fsmpb.VersionMeta{{
		Version: uint64(v.version), CreatedAt: v.createdAt, Size: uint64(v.size), Object: v.object,
	}}}
}
