package fsmtest

import (
	"time"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// Put puts "sealed " and the value.
func Put(path, scope, value string) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_Put{Put: &fsmpb.Put{
		Path: path, Scope: scope, Sealed: []byte("sealed " + value), Size: uint64(len(value)),
	}}}
}

// Bind is a put with a binding.
func Bind(path, scope, value string, binding *fsmpb.Binding) *fsmpb.Access {
	a := Put(path, scope, value)
	a.GetPut().Binding = binding
	return a
}

// For is a binding to one host, where the value is a bearer token.
func For(host, prefix string) *fsmpb.Binding {
	return &fsmpb.Binding{Targets: []*fsmpb.Target{{Host: host, Prefix: prefix, Place: fsmpb.Target_PLACE_BEARER}}}
}

// Use is Broker's, for a POST of the calling agent.
func Use(path, host, urlPath string) *fsmpb.Access {
	return &fsmpb.Access{Svid: fsmpb.SVIDKind_SVID_KIND_JWT, TokenDigest: make([]byte, 32), Op: &fsmpb.Access_Use{Use: &fsmpb.Use{
		Path: path, Broker: Broker, Method: "POST", Host: host, Port: 443, UrlPath: urlPath,
	}}}
}

// Get reads a version, 0 the current one; without a scope as agents do.
func Get(path, scope string, version uint64) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_Get{Get: &fsmpb.Get{Path: path, Scope: scope, Version: version}}}
}

// Delete deletes a secret.
func Delete(path, scope string) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_Delete{Delete: &fsmpb.Delete{Path: path, Scope: scope}}}
}

// Undelete takes a deletion back.
func Undelete(path, scope string) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_Undelete{Undelete: &fsmpb.Undelete{Path: path, Scope: scope}}}
}

// Destroy destroys a version, or all with 0.
func Destroy(path, scope string, version uint64) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_Destroy{Destroy: &fsmpb.Destroy{Path: path, Scope: scope, Version: version}}}
}

// Begin takes the lease of a rotation, with a grace of an hour.
func Begin(path, scope string, ttl time.Duration) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_RotateBegin{RotateBegin: &fsmpb.RotateBegin{Path: path, Scope: scope, Ttl: int64(ttl), Grace: int64(time.Hour)}}}
}

// Stage stages the next version.
func Stage(path, scope string, generation uint64, value string) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_RotateStage{RotateStage: &fsmpb.RotateStage{
		Path: path, Scope: scope, Generation: generation, Sealed: []byte("sealed " + value), Size: uint64(len(value)),
	}}}
}

// Commit makes the staged version current; the old one has a grace.
func Commit(path, scope string, generation, version uint64) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_RotateCommit{RotateCommit: &fsmpb.RotateCommit{
		Path: path, Scope: scope, Generation: generation, Version: version,
	}}}
}

// Abort gives a rotation up.
func Abort(path, scope string, generation uint64) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_RotateAbort{RotateAbort: &fsmpb.RotateAbort{Path: path, Scope: scope, Generation: generation}}}
}

// Schedule sets the time between rotations.
func Schedule(path, scope string, period time.Duration) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_RotateSchedule{RotateSchedule: &fsmpb.RotateSchedule{Path: path, Scope: scope, Period: int64(period)}}}
}

// Ask asks for a secret that the agent lacks.
func Ask(path, reason string) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_RequestSecret{RequestSecret: &fsmpb.RequestSecret{Path: path, Reason: reason}}}
}

// Approve is a put that answers a request.
func Approve(path, scope, value string, request uint64) *fsmpb.Access {
	a := Put(path, scope, value)
	a.GetPut().Request = request
	return a
}

// Deny refuses a request.
func Deny(path, scope string, request uint64, reason string) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_DenyRequest{DenyRequest: &fsmpb.DenyRequest{Path: path, Scope: scope, Id: request, Reason: reason}}}
}

// Sweep ends what time has ended.
func Sweep() *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_Sweep{Sweep: &fsmpb.Sweep{Limit: 100}}}
}

// AddKey begins the rotation of a key.
func AddKey(kind fsmpb.Key_Kind, id uint32) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_KeyAdd{KeyAdd: &fsmpb.KeyAdd{Keys: []*fsmpb.NewKey{{Kind: kind, KeyId: id}}}}}
}

// KeyDurable reports that a node holds a key.
func KeyDurable(kind fsmpb.Key_Kind, id uint32, fingerprint []byte) *fsmpb.Access {
	report := &fsmpb.KeyReport{Kind: kind, KeyId: id, Fingerprint: fingerprint}
	return &fsmpb.Access{Op: &fsmpb.Access_KeyDurable{KeyDurable: &fsmpb.KeyDurable{Keys: []*fsmpb.KeyReport{report}}}}
}

// ActivateKey makes a key the one that seals.
func ActivateKey(kind fsmpb.Key_Kind, id uint32) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_KeyActivate{KeyActivate: &fsmpb.KeyActivate{Kind: kind, KeyId: id}}}
}

// ReleaseKey asks for a key.
func ReleaseKey(kind fsmpb.Key_Kind, id uint32) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_KeyRelease{KeyRelease: &fsmpb.KeyRelease{Kind: kind, KeyId: id, AuditKey: make([]byte, 32)}}}
}

// KeyUse reports whether a storage key is still in use.
func KeyUse(id uint32, used bool) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_KeyUse{KeyUse: &fsmpb.KeyUse{KeyId: id, Used: used}}}
}

// Remove removes a member, of a cluster that has removed so many before.
func Remove(id string, removed uint64) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_MemberRemove{MemberRemove: &fsmpb.MemberRemove{NodeId: id, Removed: removed}}}
}

// AuditArchived says that an archive has the audit rows before one.
func AuditArchived(rows uint64) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_AuditArchived{AuditArchived: &fsmpb.AuditArchived{Rows: rows}}}
}

// AuditWitnessed has the cluster keep a checkpoint of a size.
func AuditWitnessed(size uint64) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_AuditWitnessed{AuditWitnessed: &fsmpb.AuditWitnessed{Checkpoint: []byte("signed"), Size: size}}}
}

// AuditRemove removes the audit rows before one, the newest of which is of that time.
func AuditRemove(rows uint64, newest int64) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_AuditRemove{AuditRemove: &fsmpb.AuditRemove{Rows: rows, Newest: newest}}}
}
