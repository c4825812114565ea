// Package export defines what hexrd-export pipes into `hexrd convert`: a gob stream of one Cluster, followed by its Secrets.
// The stream holds values in clear, so it must never be written to a file. This file is also compiled into the old release,
// and imports nothing.
package export

// Format numbers the stream. Gob ignores unknown fields, so raise it with every change to these types.
const Format = 1

// Cluster is the state of the old cluster, apart from its secrets. All times in this package are in nanoseconds.
type Cluster struct {
	Format      int
	ID          [16]byte
	TrustDomain string
	Time        int64             // of the last log entry
	Settings    map[string]string // those that an operator set, as `hexrd settings set` takes them
	Blocks      []string
	AuditRows   uint64
	AuditRoot   [32]byte
}

// Secret is one path in one scope. Its fields mean the same as those of fsmpb.Head.
type Secret struct {
	Path, Scope   string
	Latest        uint64    // the highest version number given
	Versions      []Version // ascending; empty if all are destroyed
	Current       uint64    // 0: Latest
	CurrentSince  int64
	Previous      uint64
	DeletedAt     int64
	ByProvisioner bool
	Generation    uint64
	Rotation      *Rotation // in progress; nil: none
	Period, DueAt int64
	Overdue       bool
}

// Version is a version of a secret. A destroyed one has no value and no labels.
type Version struct {
	Number, Size         uint64
	CreatedAt, ExpiresAt int64
	Destroyed, Pending   bool
	Labels               map[string]string
	Value                []byte
}

// Rotation is a lease on a secret's rotation. Its fields mean the same as those of fsmpb.Rotation.
type Rotation struct {
	Holder                    string
	Generation, Pending, Base uint64
	LeaseUntil, Grace         int64
	ByProvisioner             bool
}
