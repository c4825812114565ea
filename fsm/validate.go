package fsm

import (
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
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
// its error says why not, and the caller gets that text.
func (st *State) Validate(a *fsmpb.Access) error {
	if err := st.validateLevel(a); err != nil {
		return err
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
	op := operationOf(a)
	var caller Caller
	if a.GetExpires() == 0 {
		caller, _ = ParseCaller(a.GetCaller(), trustDomain) // of others a rule says what they are
	}
	switch {
	case op.validate == nil:
		return refuse("no operation")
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
	case len(a.GetRequestDigest()) > 0 && op.reads:
		return refuse("a read is never remembered: its result, with the value, would be")
	case !validText(a.GetPeer(), audit.MaxPeer):
		return refuse("peer address")
	case a.GetSvid() < fsmpb.SVIDKind_SVID_KIND_NONE || a.GetSvid() > fsmpb.SVIDKind_SVID_KIND_VAULT_TOKEN:
		return refuse("kind of SVID")
	case (auditedKind(a) == audit.SVIDJWT) != (len(a.GetTokenDigest()) > 0):
		return refuse("a JWT-SVID and its digest go together")
	case len(a.GetSigners()) > maxSigners:
		return refuse("signers")
	case a.GetExpires() < 0, a.GetSeen() < 0:
		return refuse("time")
	case a.GetExpires() == 0 && (a.GetSvid() != fsmpb.SVIDKind_SVID_KIND_NONE || caller.Class != ClassNode):
		return refuse("only a node acts without an SVID's end")
	case a.GetSeen() == 0 && a.GetBootstrap() == nil:
		return refuse("time seen")
	}
	return op.validate(a, trustDomain)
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

// validateNothing is for operations that have no field which could be wrong.
func validateNothing(*fsmpb.Access, string) error { return nil }

// validateRead is for reads of one secret: a path, and maybe a scope.
func validateRead(a *fsmpb.Access, trustDomain string) error {
	return validTarget(a, trustDomain, true)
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

func validNodeID(id string) error {
	return require(ValidNodeID(id), "node_id: lower-case letters, digits and dashes, as in the node's SPIFFE ID")
}

func validRotationPeriod(ns int64) error {
	return require(validPeriod(ns), "rotation: use a time from 1s to 3650d, or 0s for no schedule")
}
