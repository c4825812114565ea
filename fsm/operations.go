package fsm

import (
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// operation is what an access can ask for.
type operation struct {
	audited audit.Operation
	callers []Class // the classes that may ask; decide checks the scope
	reads   bool    // see ReadOnly
	decide  func(*access) *fsmpb.Result
}

var (
	agents       = []Class{ClassAgent}
	writers      = []Class{ClassAgent, ClassProvisioner}
	listers      = []Class{ClassAgent, ClassProvisioner, ClassOperator}
	operators    = []Class{ClassOperator}
	activators   = []Class{ClassNode, ClassOperator} // which of them depends on the key
	auditors     = []Class{ClassOperator, ClassAuditor}
	nodes        = []Class{ClassNode}
	auditReaders = []Class{ClassAgent, ClassOperator, ClassAuditor, ClassTenantAuditor} // agents see their own rows
)

// operations has one line for each field of fsmpb.Access.op, by its number, except for wrong_class.
var operations = map[protoreflect.FieldNumber]operation{
	21: {audit.OpGet, agents, true, on((*fsmpb.Access).GetGet, (*access).get)},
	22: {audit.OpPut, writers, false, on((*fsmpb.Access).GetPut, (*access).put)},
	23: {audit.OpList, listers, true, on((*fsmpb.Access).GetList, (*access).list)},
	24: {audit.OpDelete, writers, false, on((*fsmpb.Access).GetDelete, (*access).delete)},
	25: {audit.OpUndelete, writers, false, on((*fsmpb.Access).GetUndelete, (*access).undelete)},
	26: {audit.OpDestroy, writers, false, on((*fsmpb.Access).GetDestroy, (*access).destroy)},
	27: {audit.OpDescribe, listers, true, on((*fsmpb.Access).GetDescribe, (*access).describe)},
	28: {audit.OpVersions, listers, true, on((*fsmpb.Access).GetVersions, (*access).versions)},
	70: {audit.OpUse, agents, true, on((*fsmpb.Access).GetUse, (*access).use)}, // a broker asks in the agent's name
	71: {audit.OpIssueToken, agents, true, on((*fsmpb.Access).GetIssueToken, (*access).issueToken)},
	72: {audit.OpRequestCreate, agents, false, on((*fsmpb.Access).GetRequestSecret, (*access).requestSecret)},
	73: {audit.OpRequestList, writers, true, (*access).listRequests},
	74: {audit.OpRequestDeny, []Class{ClassProvisioner}, false, on((*fsmpb.Access).GetDenyRequest, (*access).denyRequest)},
	60: {audit.OpWatch, listers, true, on((*fsmpb.Access).GetWatch, (*access).watch)},

	61: {audit.OpRotateBegin, writers, false, on((*fsmpb.Access).GetRotateBegin, (*access).rotateBegin)},
	62: {audit.OpRotateStage, writers, false, on((*fsmpb.Access).GetRotateStage, (*access).rotateStage)},
	63: {audit.OpRotateCommit, writers, false, on((*fsmpb.Access).GetRotateCommit, (*access).rotateCommit)},
	64: {audit.OpRotateAbort, writers, false, on((*fsmpb.Access).GetRotateAbort, (*access).rotateAbort)},
	65: {audit.OpRotateSchedule, writers, false, on((*fsmpb.Access).GetRotateSchedule, (*access).rotateSchedule)},

	29: {audit.OpAuditQuery, auditReaders, true, on((*fsmpb.Access).GetAuditQuery, (*access).auditQuery)},
	30: {audit.OpAuditTail, auditReaders, true, on((*fsmpb.Access).GetAuditTail, (*access).auditTail)},
	31: {audit.OpAuditVerify, auditors, true, (*access).auditVerify},
	55: {audit.OpAuditCheckpoint, []Class{ClassOperator, ClassAuditor, ClassWitness}, true, on((*fsmpb.Access).GetAuditCheckpoint, (*access).auditCheckpoint)},

	95: {audit.OpAuditArchived, []Class{ClassAuditor}, false, on((*fsmpb.Access).GetAuditArchived, (*access).auditArchived)},
	96: {audit.OpAuditRemove, nodes, false, on((*fsmpb.Access).GetAuditRemove, (*access).auditRemove)},
	97: {audit.OpAuditWitnessed, []Class{ClassWitness}, false, on((*fsmpb.Access).GetAuditWitnessed, (*access).auditWitnessed)},

	20: {audit.OpBootstrap, operators, false, on((*fsmpb.Access).GetBootstrap, (*access).bootstrap)},
	32: {audit.OpTokenCreate, operators, false, on((*fsmpb.Access).GetTokenCreate, (*access).tokenCreate)},
	33: {audit.OpTokenList, operators, true, (*access).tokenList},
	34: {audit.OpTokenRevoke, operators, false, on((*fsmpb.Access).GetTokenRevoke, (*access).tokenRevoke)},
	38: {audit.OpMemberRemove, operators, false, on((*fsmpb.Access).GetMemberRemove, (*access).memberRemove)},
	39: {audit.OpMemberTransfer, operators, false, on((*fsmpb.Access).GetMemberTransfer, (*access).memberTransfer)},
	42: {audit.OpSettingsGet, operators, true, (*access).settingsGet},
	43: {audit.OpSettingsSet, operators, false, on((*fsmpb.Access).GetSettingsSet, (*access).settingsSet)},
	44: {audit.OpBlock, operators, false, on((*fsmpb.Access).GetBlock, (*access).block)},
	45: {audit.OpUnblock, operators, false, on((*fsmpb.Access).GetUnblock, (*access).unblock)},
	46: {audit.OpBlockList, operators, true, (*access).blockList},
	66: {audit.OpIdentityAdd, operators, false, on((*fsmpb.Access).GetIdentityAdd, (*access).identityAdd)},
	67: {audit.OpIdentityRemove, operators, false, on((*fsmpb.Access).GetIdentityRemove, (*access).identityRemove)},
	68: {audit.OpIdentityList, operators, true, (*access).identitiesGet},
	49: {audit.OpKeyAdd, operators, false, on((*fsmpb.Access).GetKeyAdd, (*access).keyAdd)},
	54: {audit.OpKeysStatus, operators, true, (*access).keysGet},
	90: {audit.OpBackupCreate, operators, true, (*access).backupCreate},
	91: {audit.OpBackupStored, operators, false, on((*fsmpb.Access).GetBackupStored, (*access).backupStored)},

	35: {audit.OpMemberJoin, nodes, false, on((*fsmpb.Access).GetJoin, (*access).join)},
	36: {audit.OpKeyRelease, nodes, false, on((*fsmpb.Access).GetKeyRelease, (*access).keyRelease)},
	37: {audit.OpMemberPromote, nodes, false, on((*fsmpb.Access).GetMemberPromote, (*access).memberPromote)},
	40: {audit.OpMemberLeave, nodes, false, on((*fsmpb.Access).GetMemberLeave, (*access).memberLeave)},
	41: {audit.OpMemberAnnounce, nodes, false, on((*fsmpb.Access).GetMemberAnnounce, (*access).memberAnnounce)},
	47: {audit.OpSweep, nodes, false, on((*fsmpb.Access).GetSweep, (*access).sweep)},
	48: {audit.OpThrottled, nodes, false, on((*fsmpb.Access).GetThrottleSummary, (*access).throttled)},
	69: {audit.OpIdentityRefused, nodes, false, on((*fsmpb.Access).GetIdentityRefused, (*access).identityRefused)},
	50: {audit.OpKeyDurable, nodes, false, on((*fsmpb.Access).GetKeyDurable, (*access).keyDurable)},
	51: {audit.OpKeyActivate, activators, false, on((*fsmpb.Access).GetKeyActivate, (*access).keyActivate)},
	52: {audit.OpKeyRewrap, nodes, false, on((*fsmpb.Access).GetKeyRewrap, (*access).keyRewrap)},
	80: {audit.OpRecover, nodes, false, on((*fsmpb.Access).GetRecover, (*access).recover)},
	53: {audit.OpKeyUse, nodes, false, on((*fsmpb.Access).GetKeyUse, (*access).keyUse)},
	56: {audit.OpRecoveryCreate, nodes, false, on((*fsmpb.Access).GetRecoveryCreate, (*access).recoveryCreate)},
}

// on adapts a function that takes an operation's own message to one that takes the whole access.
func on[T any](part func(*fsmpb.Access) T, decide func(*access, T) *fsmpb.Result) func(*access) *fsmpb.Result {
	return func(x *access) *fsmpb.Result { return decide(x, part(x.a)) }
}

// opField is the choice between operations.
var opField = (&fsmpb.Access{}).ProtoReflect().Descriptor().Oneofs().ByName("op")

// operationOf returns the zero operation if the access names none. Such an access is invalid.
func operationOf(a *fsmpb.Access) operation {
	if op := a.GetWrongClass(); op != nil { // no class may ask for it, so nothing has to decide it
		return operation{audited: audit.Operation(op.GetOperation())}
	}
	f := a.ProtoReflect().WhichOneof(opField)
	if f == nil {
		return operation{}
	}
	return operations[f.Number()]
}

// OperationOf is the audit's name for an access.
func OperationOf(a *fsmpb.Access) audit.Operation { return operationOf(a).audited }

// ReadOnly reports whether an access is a read. A read adds an audit row and changes no secret. Reading a canary is also counted, and
// may block the caller.
func ReadOnly(a *fsmpb.Access) bool { return operationOf(a).reads }
