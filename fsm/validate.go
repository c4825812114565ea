package fsm

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"unicode/utf8"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm/binding"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/settings"
	"github.com/hexrdev/hexrd/seal"
)

const (
	maxLease   = hour
	idSize     = 16
	digestSize = 32
	maxLabels  = 16 // of a version
	maxLabel   = 64
	maxText    = 256

	maxTrustDomain = 255 // as SPIFFE says
)

// Validate is the leader's check, with Apply's own decoder, that an access may enter the log;
// ErrInvalidAccess says why not.
func (st *State) Validate(a *fsmpb.Access) error {
	if hasUnknown(a.ProtoReflect()) {
		return refuse("it has fields that this node does not know")
	}
	if a.GetRecover() != nil {
		return refuse("a node is recovered while it is stopped: `hexrd recover`")
	}
	return validateAccess(a, st.TrustDomain)
}

// validateAccess runs on the leader before an access enters the log, and again on every node before Apply. An access that
// passes can't make Apply fail. The callers check for unknown fields.
func validateAccess(a *fsmpb.Access, trustDomain string) error {
	if b := a.GetBootstrap(); b != nil && trustDomain == "" {
		trustDomain = b.GetTrustDomain()
	}
	caller, _ := ParseCaller(a.GetCaller(), trustDomain) // of others a rule says what they are
	switch {
	case !validID(a.GetCaller()):
		return refuse("caller")
	case len(a.GetSalt()) != idSize, len(a.GetRequestId()) != idSize:
		return refuse("salt or request id")
	case !ValidNodeID(a.GetNode()):
		return refuse("entry node")
	case !oneOf(len(a.GetTokenDigest()), 0, digestSize), !oneOf(len(a.GetTraceId()), 0, idSize):
		return refuse("token digest or trace id")
	case !oneOf(len(a.GetRequestDigest()), 0, digestSize):
		return refuse("request digest")
	case len(a.GetRequestDigest()) > 0 && ReadOnly(a):
		return refuse("a read is never remembered: its result, with the value, would be")
	case !validText(a.GetPeer(), audit.MaxPeer):
		return refuse("peer address")
	case a.GetSvid() < fsmpb.SVIDKind_SVID_KIND_NONE || a.GetSvid() > fsmpb.SVIDKind_SVID_KIND_JWT:
		return refuse("kind of SVID")
	case (a.GetSvid() == fsmpb.SVIDKind_SVID_KIND_JWT) != (len(a.GetTokenDigest()) > 0):
		return refuse("a JWT-SVID and its digest go together")
	case a.GetExpires() < 0, a.GetSeen() < 0:
		return refuse("time")
	case a.GetExpires() == 0 && (a.GetSvid() != fsmpb.SVIDKind_SVID_KIND_NONE || caller.Class != ClassNode):
		return refuse("only a node acts without an SVID's end")
	case a.GetSeen() == 0 && a.GetBootstrap() == nil:
		return refuse("time seen")
	}
	return validateOp(a, trustDomain)
}

func refuse(what string) error { return fmt.Errorf("%w: %s", ErrInvalidAccess, what) }

// require refuses an access unless it is ok.
func require(ok bool, what string) error {
	if ok {
		return nil
	}
	return refuse(what)
}

func oneOf(n int, allowed ...int) bool { return slices.Contains(allowed, n) }

// validateOp checks what the access asks for. Each of these functions knows some of the operations.
func validateOp(a *fsmpb.Access, trustDomain string) error {
	return cmp.Or(validateSecretOp(a, trustDomain), validateRotation(a, trustDomain), validateClusterOp(a), validateKeyOp(a))
}

func validateSecretOp(a *fsmpb.Access, trustDomain string) error {
	switch op := a.GetOp().(type) {
	case *fsmpb.Access_Get, *fsmpb.Access_IssueToken, *fsmpb.Access_Describe, *fsmpb.Access_Versions:
		return validTarget(a, trustDomain, true)
	case *fsmpb.Access_Use:
		return validateUse(a, op.Use, trustDomain)
	case *fsmpb.Access_Put:
		return validatePut(a, op.Put, trustDomain)
	case *fsmpb.Access_Delete, *fsmpb.Access_Undelete, *fsmpb.Access_Destroy:
		return validateChange(a, trustDomain)
	case *fsmpb.Access_RequestSecret:
		return validateRequest(a, op.RequestSecret.GetReason(), trustDomain)
	case *fsmpb.Access_DenyRequest:
		return validateRequest(a, op.DenyRequest.GetReason(), trustDomain)
	case *fsmpb.Access_Watch:
		return validateWatch(op.Watch, trustDomain)
	case *fsmpb.Access_ListRequests:
		return nil
	case *fsmpb.Access_List:
		if _, err := ParsePrefix(op.List.GetPrefix()); err != nil {
			return refuse("prefix")
		}
		return validScope(op.List.GetScope(), trustDomain, true)
	case nil:
		return refuse("no operation")
	}
	return nil
}

// validTarget checks the path and the scope that an access names.
func validTarget(a *fsmpb.Access, trustDomain string, scopeOptional bool) error {
	path, scope := target(a)
	if _, err := ParsePath(path); err != nil {
		return refuse("path")
	}
	return validScope(scope, trustDomain, scopeOptional)
}

func validScope(scope, trustDomain string, optional bool) error {
	if scope == "" && optional {
		return nil
	}
	_, err := parseFullScope(scope, trustDomain)
	return require(err == nil, "scope")
}

// validateChange is for mutations: a full scope and a request digest.
func validateChange(a *fsmpb.Access, trustDomain string) error {
	if len(a.GetRequestDigest()) != digestSize {
		return refuse("request digest is missing")
	}
	return validTarget(a, trustDomain, false)
}

func validatePut(a *fsmpb.Access, p *fsmpb.Put, trustDomain string) error {
	if err := validateChange(a, trustDomain); err != nil {
		return err
	}
	if p.Rotation != nil && !ValidPeriod(p.GetRotation()) || !ValidPeriod(p.GetTtl()) {
		return refuse("time between rotations, or until the end")
	}
	if binding.Check(p.GetBinding()) != nil {
		return refuse("binding")
	}
	if p.GetRole() != nil && (binding.CheckRole(p.GetRole()) != nil || p.GetSize() != 0) {
		return refuse("cloud role")
	}
	return validValue(p.GetSealed(), p.GetSize(), p.GetLabels())
}

func validValue(sealed []byte, size uint64, labels map[string]string) error {
	if len(sealed) == 0 || len(sealed) > seal.MaxSealed || size > seal.MaxValue {
		return refuse("size of the value")
	}
	if len(labels) > maxLabels {
		return refuse("number of labels")
	}
	for k, v := range labels {
		if k == "" || !validText(k, maxLabel) || !validText(v, maxText) {
			return refuse("label")
		}
	}
	return nil
}

func validateClusterOp(a *fsmpb.Access) error {
	switch op := a.GetOp().(type) {
	case *fsmpb.Access_Bootstrap:
		b, m := op.Bootstrap, op.Bootstrap.GetMember()
		return cmp.Or(
			require(validText(b.GetTrustDomain(), maxTrustDomain), "trust domain"),
			require(len(b.GetKeys()) == 0 || validReports(b.GetKeys()) == nil, "first keys"),
			require(validMember(m.GetId(), m.GetAddress(), m.GetAuditKey()), "first member"))
	case *fsmpb.Access_Join:
		return require(validMember(a.GetNode(), op.Join.GetAddress(), op.Join.GetAuditKey()) && oneOf(len(op.Join.GetTokenHash()), 0, digestSize), "member")
	case *fsmpb.Access_Recover:
		return validateRecover(op.Recover)
	case *fsmpb.Access_BackupStored:
		return require(op.BackupStored.GetTime() > 0, "time of the backup")
	case *fsmpb.Access_MemberAnnounce:
		return require(validAddress(op.MemberAnnounce.GetAddress()), "address")
	case *fsmpb.Access_TokenCreate:
		t := op.TokenCreate
		return require(len(t.GetHash()) == digestSize && ValidNodeID(t.GetNodeId()) && t.GetTtl() > 0 && t.GetTtl() <= 24*hour, "token")
	case *fsmpb.Access_TokenRevoke:
		return require(len(op.TokenRevoke.GetId()) == tokenIDSize, "token id")
	case *fsmpb.Access_MemberPromote:
		return require(ValidNodeID(op.MemberPromote.GetNodeId()), "node id")
	case *fsmpb.Access_MemberRemove:
		return require(ValidNodeID(op.MemberRemove.GetNodeId()), "node id")
	case *fsmpb.Access_MemberTransfer:
		return require(op.MemberTransfer.GetNodeId() == "" || ValidNodeID(op.MemberTransfer.GetNodeId()), "node id")
	case *fsmpb.Access_SettingsSet:
		return require(validText(op.SettingsSet.GetName(), maxLabel) && validText(op.SettingsSet.GetValue(), settings.MaxText), "setting")
	case *fsmpb.Access_AuditWitnessed:
		n := len(op.AuditWitnessed.GetCheckpoint())
		return require(n > 0 && n <= MaxWitnessed, "size of the checkpoint")
	case *fsmpb.Access_Block:
		return validSubject(op.Block.GetSubject())
	case *fsmpb.Access_Unblock:
		return validSubject(op.Unblock.GetSubject())
	case *fsmpb.Access_AuditQuery:
		return validFilter(op.AuditQuery.GetCaller(), op.AuditQuery.GetPath())
	case *fsmpb.Access_AuditTail:
		return validFilter(op.AuditTail.GetCaller(), "")
	case *fsmpb.Access_Sweep:
		return require(op.Sweep.GetLimit() > 0 && op.Sweep.GetLimit() <= maxSweep, "limit")
	case *fsmpb.Access_IdentityAdd:
		r := op.IdentityAdd.GetRule()
		for _, s := range []string{r.GetClass(), r.GetTenant(), r.GetAgent(), r.GetProcess(), r.GetName()} {
			if !validText(s, maxSegment) {
				return refuse("identity rule")
			}
		}
		return validSubject(r.GetId())
	case *fsmpb.Access_IdentityRemove:
		return validSubject(op.IdentityRemove.GetId())
	case *fsmpb.Access_IdentityRefused:
		return validSubject(op.IdentityRefused.GetId())
	case *fsmpb.Access_WrongClass:
		tried := op.WrongClass
		return cmp.Or(require(tried.GetOperation() <= math.MaxUint8 && OperationOf(a).Valid(), "operation"), validFilter(tried.GetScope(), tried.GetPath()))
	case *fsmpb.Access_ThrottleSummary:
		return validSubject(op.ThrottleSummary.GetSubject())
	}
	return nil
}

func validMember(id, address string, auditKey []byte) bool {
	return ValidNodeID(id) && validAddress(address) && len(auditKey) == 32
}

func validAddress(a string) bool { return a != "" && validText(a, 261) } // 253 of a DNS name, colon, port

// validText checks free-form text. Protobuf refuses to marshal invalid UTF-8, which would fail every access in the same entry.
func validText(s string, most int) bool { return len(s) <= most && utf8.ValidString(s) }

func validSubject(s string) error {
	return require(s != "" && validText(s, MaxID), "subject")
}

func validFilter(caller, path string) error {
	return require(validText(caller, audit.MaxCaller) && validText(path, audit.MaxPath), "filter")
}

// validateRotation checks the steps of a rotation.
func validateRotation(a *fsmpb.Access, trustDomain string) error {
	switch op := a.GetOp().(type) {
	case *fsmpb.Access_RotateBegin:
		ttl := op.RotateBegin.GetTtl()
		return cmp.Or(require(ttl > 0 && ttl <= maxLease, "time of the lease"), validateChange(a, trustDomain))
	case *fsmpb.Access_RotateStage:
		return cmp.Or(validValue(op.RotateStage.GetSealed(), op.RotateStage.GetSize(), op.RotateStage.GetLabels()), validateChange(a, trustDomain))
	case *fsmpb.Access_RotateCommit:
		grace := op.RotateCommit.GetGrace()
		return cmp.Or(require(grace >= 0 && grace <= maxPeriod && op.RotateCommit.GetVersion() != 0, "grace or version"), validateChange(a, trustDomain))
	case *fsmpb.Access_RotateAbort:
		return validateChange(a, trustDomain)
	case *fsmpb.Access_RotateSchedule:
		return cmp.Or(require(ValidPeriod(op.RotateSchedule.GetPeriod()), "rotation"), validateChange(a, trustDomain))
	}
	return nil
}

func validateWatch(w *fsmpb.Watch, trustDomain string) error {
	if _, err := ParsePrefix(w.GetPrefix()); err != nil {
		return refuse("prefix")
	}
	if w.GetPath() != "" {
		if _, err := ParsePath(w.GetPath()); err != nil || w.GetPrefix() != "" {
			return refuse("path")
		}
	}
	return validScope(w.GetScope(), trustDomain, true)
}
