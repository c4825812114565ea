package audit

import (
	"fmt"
	"slices"
	"strings"
)

// Operation is what was attempted. Numbers are for ever.
type Operation uint8

// Outcome is what became of it.
type Outcome uint8

// SVIDKind is how the caller proved itself.
type SVIDKind uint8

// Operations.
const (
	OpGet Operation = iota + 1
	OpPut
	OpList
	OpDelete
	OpUndelete
	OpDestroy
	OpDescribe
	OpVersions
	OpAuditQuery
	OpAuditTail
	OpAuditVerify
	OpTokenCreate
	OpTokenList
	OpTokenRevoke
	OpMemberJoin
	OpMemberPromote
	OpMemberRemove
	OpMemberTransfer
	OpMemberLeave
	OpMemberAnnounce
	OpKeyRelease
	OpSettingsGet
	OpSettingsSet
	OpBlock
	OpUnblock
	OpBlockList
	OpBootstrap
	OpThrottled
	OpSweep
)

// Operations on keys and checkpoints.
const (
	OpKeyAdd Operation = iota + 30
	OpKeyDurable
	OpKeyActivate
	OpKeyRewrap
	OpKeyUse
	OpKeysStatus
	OpAuditCheckpoint
	OpRecoveryCreate
)

// Operations of watch and rotation.
const (
	OpWatch          Operation = 40
	OpRotateBegin    Operation = 41
	OpRotateStage    Operation = 42
	OpRotateCommit   Operation = 43
	OpRotateAbort    Operation = 44
	OpRotateSchedule Operation = 45
)

// OpUse is a broker's get, for one request of an agent.
const OpUse Operation = 46

// OpIssueToken gives an agent a token for a cloud.
const OpIssueToken Operation = 47

// Operations on identity rules.
const (
	OpIdentityAdd Operation = iota + 50
	OpIdentityRemove
	OpIdentityList
	OpIdentityRefused
)

// OpRecover begins a new epoch after a lost quorum.
const OpRecover Operation = 56

// Operations on agents' requests for secrets. A put approves one.
const (
	OpRequestCreate Operation = iota + 60
	OpRequestList
	OpRequestDeny
)

// Operations of backups.
const (
	OpBackupCreate Operation = iota + 70
	OpBackupStored
)

// Operations of the archive and of retention.
const (
	OpAuditArchived Operation = iota + 80
	OpAuditRemove
	OpAuditWitnessed
)

// Outcomes.
const (
	Granted Outcome = iota + 1
	Denied
	NotFound
	Conflict
	Shadowed
	Replayed
	Expired
	Blocked
	Quota
	Mismatch
	Gone
	Stale
	Invalid
	Brokered    // a get of what only brokers may use
	Unbound     // a use that the secret's binding does not allow
	CloudRole   // a get of a cloud role, which has no value
	NoCloudRole // a token for a secret that is none
	NoIssuer    // a token before the cluster has an issuer
	LongSubject // a token for a SPIFFE ID that clouds would not take
	Canary      // a read of a secret that nobody needs, put there to find who looks around
)

// Kinds of SVID.
const (
	SVIDNone SVIDKind = iota + 1
	SVIDX509
	SVIDJWT
)

var (
	operationNames = []string{
		OpGet:             "get",
		OpPut:             "put",
		OpList:            "list",
		OpDelete:          "delete",
		OpUndelete:        "undelete",
		OpDestroy:         "destroy",
		OpDescribe:        "describe",
		OpVersions:        "versions",
		OpAuditQuery:      "audit.query",
		OpAuditTail:       "audit.tail",
		OpAuditVerify:     "audit.verify",
		OpTokenCreate:     "token.create",
		OpTokenList:       "token.list",
		OpTokenRevoke:     "token.revoke",
		OpMemberJoin:      "member.join",
		OpMemberPromote:   "member.promote",
		OpMemberRemove:    "member.remove",
		OpMemberTransfer:  "member.transfer",
		OpMemberLeave:     "member.leave",
		OpMemberAnnounce:  "member.announce",
		OpKeyRelease:      "key.release",
		OpSettingsGet:     "settings.get",
		OpSettingsSet:     "settings.set",
		OpBlock:           "block",
		OpUnblock:         "unblock",
		OpBlockList:       "block.list",
		OpBootstrap:       "cluster.bootstrap",
		OpThrottled:       "throttled",
		OpSweep:           "sweep",
		OpKeyAdd:          "key.add",
		OpKeyDurable:      "key.durable",
		OpKeyActivate:     "key.activate",
		OpKeyRewrap:       "key.rewrap",
		OpKeyUse:          "key.use",
		OpKeysStatus:      "keys.status",
		OpAuditCheckpoint: "audit.checkpoint",
		OpRecoveryCreate:  "recovery.create",
		OpWatch:           "watch",
		OpRotateBegin:     "rotate.begin",
		OpRotateStage:     "rotate.stage",
		OpRotateCommit:    "rotate.commit",
		OpRotateAbort:     "rotate.abort",
		OpRotateSchedule:  "rotate.schedule",
		OpUse:             "use",
		OpIssueToken:      "token.issue",
		OpIdentityAdd:     "identity.add",
		OpIdentityRemove:  "identity.remove",
		OpIdentityList:    "identity.list",
		OpIdentityRefused: "identity.refused",
		OpRecover:         "cluster.recover",
		OpRequestCreate:   "request.create",
		OpRequestList:     "request.list",
		OpRequestDeny:     "request.deny",
		OpBackupCreate:    "backup.create",
		OpBackupStored:    "backup.stored",
		OpAuditArchived:   "audit.archived",
		OpAuditRemove:     "audit.remove",
		OpAuditWitnessed:  "audit.witnessed",
	}
	outcomeNames = []string{
		"", "granted", "denied", "not_found", "conflict", "shadowed", "replayed", "expired", "blocked", "quota",
		"mismatch", "gone", "stale", "invalid", "brokered", "unbound", "cloud_role", "no_cloud_role", "no_issuer", "long_subject",
		"canary",
	}
	svidNames = []string{"", "none", "x509", "jwt"}
)

func (o Operation) String() string { return name(operationNames, uint8(o)) }
func (o Outcome) String() string   { return name(outcomeNames, uint8(o)) }
func (k SVIDKind) String() string  { return name(svidNames, uint8(k)) }

// Valid reports whether the number has a meaning.
func (o Operation) Valid() bool { return has(operationNames, uint8(o)) }

// Valid reports whether the number has a meaning.
func (o Outcome) Valid() bool { return has(outcomeNames, uint8(o)) }

// Valid reports whether the number has a meaning.
func (k SVIDKind) Valid() bool { return has(svidNames, uint8(k)) }

// ParseOperation is the inverse of String.
func ParseOperation(s string) (Operation, error) {
	n, err := parse(operationNames, s, "operation")
	return Operation(n), err
}

// ParseOutcome is the inverse of String.
func ParseOutcome(s string) (Outcome, error) {
	n, err := parse(outcomeNames, s, "outcome")
	return Outcome(n), err
}

// has reports whether the number has a name; some are free.
func has(names []string, n uint8) bool { return int(n) < len(names) && names[n] != "" }

func name(names []string, n uint8) string {
	if !has(names, n) {
		return fmt.Sprintf("unknown(%d)", n)
	}
	return names[n]
}

func parse(names []string, s, what string) (uint8, error) {
	if i := slices.Index(names, s); i > 0 && s != "" {
		return uint8(i), nil
	}
	known := slices.DeleteFunc(slices.Clone(names), func(n string) bool { return n == "" })
	return 0, fmt.Errorf("unknown %s: use one of %s", what, strings.Join(known, ", "))
}
