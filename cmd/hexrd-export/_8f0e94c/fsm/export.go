package fsm

import (
	"fmt"
	"math"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/export"
	"github.com/hexrdev/hexrd/seal"
)

// exportedGrace is the default of both releases. This one learns a rotation's grace only at its commit, later ones with its lease.
const exportedGrace = 24 * time.Hour

// AppliedTerm is the term of the entry at AppliedIndex. Like the other methods in this file, it must not run during Apply.
func (s *Store) AppliedTerm() uint64 { return s.st.term }

// ExportCluster returns the state, apart from the secrets.
func (s *Store) ExportCluster() (export.Cluster, error) {
	root, err := s.Root(s.st.size)
	c := export.Cluster{
		Format: export.Format, ID: s.ClusterID(), TrustDomain: s.st.trustDomain, Time: s.st.time,
		Settings: map[string]string{}, Blocks: s.st.blocked.GetSubjects(), AuditRows: s.st.size, AuditRoot: root,
	}
	texts := SettingsMap(s.st.settings)
	s.st.settings.ProtoReflect().Range(func(f protoreflect.FieldDescriptor, _ protoreflect.Value) bool {
		c.Settings[string(f.Name())] = texts[string(f.Name())]
		return true
	})
	return c, err
}

// ExportSecrets calls send with every record, and wipes its values afterwards. A value that doesn't open is an error.
func (s *Store) ExportSecrets(send func(export.Secret) error) error {
	r := reader{s.db, s.codec}
	_, _, err := r.some(tableHead, nil, math.MaxInt, func(it *pebble.Iterator) error {
		rec := &record{key: it.Key()[1:], head: &fsmpb.Head{}}
		if err := openValue(r, it.Key(), it.ValueAndErr, rec.head); err != nil {
			return err
		}
		secret := exportHead(rec)
		for _, meta := range rec.head.GetVersions() {
			v, err := exportVersion(r, rec.key, meta)
			if err != nil {
				return err
			}
			defer clear(v.Value)
			secret.Versions = append(secret.Versions, v)
		}
		return send(secret)
	})
	return err
}

// exportHead also fills in what later releases store, and this one derives when it needs it.
func exportHead(r *record) export.Secret {
	h := r.head
	s := export.Secret{
		Path: h.GetPath(), Scope: h.GetScope(), Latest: h.GetVersion(), Current: h.GetCurrent(), CurrentSince: h.GetCurrentSince(),
		DeletedAt: h.GetDeletedAt(), ByProvisioner: h.GetByProvisioner(),
		Generation: h.GetGeneration(), Period: h.GetPeriod(), DueAt: h.GetDueAt(), Overdue: h.GetOverdue(),
	}
	if s.CurrentSince == 0 {
		s.CurrentSince = r.version(0).GetCreatedAt()
	}
	for _, v := range h.GetVersions() {
		if v.GetExpiresAt() != 0 && !v.GetDestroyed() { // only a rotation makes a version expire
			s.Previous = v.GetVersion()
		}
	}
	if rot := h.GetRotation(); rot != nil {
		s.Rotation = &export.Rotation{
			Holder: rot.GetHolder(), Generation: rot.GetGeneration(), Pending: rot.GetPending(), Base: rot.GetBase(),
			LeaseUntil: rot.GetLeaseUntil(), Grace: int64(exportedGrace), ByProvisioner: rot.GetByProvisioner(),
		}
		if rot.GetPending() == 0 { // this release sets the base only when a version is staged
			s.Rotation.Base = r.current()
		}
	}
	return s
}

func exportVersion(r reader, record []byte, meta *fsmpb.VersionMeta) (export.Version, error) {
	v := export.Version{
		Number: meta.GetVersion(), Size: meta.GetSize(), CreatedAt: meta.GetCreatedAt(), ExpiresAt: meta.GetExpiresAt(),
		Destroyed: meta.GetDestroyed(), Pending: meta.GetPending(),
	}
	if v.Destroyed {
		return v, nil
	}
	var row fsmpb.Value
	found, err := r.get(tableValue, valueKey(record, v.Number), &row)
	if err != nil {
		return v, err
	}
	_, requestID := identify(meta, row.GetSealed(), row.GetRequestId())
	if !found || len(requestID) != idSize {
		return v, fmt.Errorf("%w: a value is missing", ErrCorrupt)
	}
	keys := r.codec.keys
	value, err := keys.OpenValue(seal.ValueContext{Cluster: keys.ClusterID(), Record: record, RequestID: [idSize]byte(requestID)}, row.GetSealed())
	if err != nil {
		return v, fmt.Errorf("open a value: %w", err)
	}
	v.Labels, v.Value = meta.GetLabels(), value.Reveal()
	return v, nil
}
