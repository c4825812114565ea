package fsm

import (
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// operation is what an access can ask for.
type operation struct {
	audited audit.Operation
	callers []Class // the classes that may ask; decide checks the scope
	reads   bool    // see ReadOnly
	// validate keeps an access out of the log if decide could not handle it.
	validate func(a *fsmpb.Access, trustDomain string) error
	decide   func(*access) *fsmpb.Result
}

var (
	agents       = []Class{ClassAgent}
	writers      = []Class{ClassAgent, ClassProvisioner}
	listers      = []Class{ClassAgent, ClassProvisioner, ClassOperator}
	operators    = []Class{ClassOperator}
	activators   = []Class{ClassNode, ClassOperator} // which of them depends on the key; either may raise the level
	auditors     = []Class{ClassOperator, ClassAuditor}
	backupTakers = []Class{ClassOperator, ClassBackup}
	nodes        = []Class{ClassNode}
	auditReaders = []Class{ClassAgent, ClassOperator, ClassAuditor, ClassTenantAuditor} // agents see their own rows
	// mapped are the classes that an identity rule can give.
	mapped = []Class{ClassAgent, ClassProvisioner, ClassOperator, ClassAuditor, ClassTenantAuditor, ClassBroker, ClassScraper, ClassWitness, ClassBackup}
)

// operations has one line for each field of fsmpb.Access.op, by its name, except for wrong_class.
var operations = map[protoreflect.Name]operation{
	"get":            {audit.OpGet, agents, true, validateRead, on((*fsmpb.Access).GetGet, (*access).get)},
	"put":            {audit.OpPut, writers, false, validatePut, on((*fsmpb.Access).GetPut, (*access).put)},
	"list":           {audit.OpList, listers, true, validateList, on((*fsmpb.Access).GetList, (*access).list)},
	"delete":         {audit.OpDelete, writers, false, validateChange, on((*fsmpb.Access).GetDelete, (*access).delete)},
	"undelete":       {audit.OpUndelete, writers, false, validateChange, on((*fsmpb.Access).GetUndelete, (*access).undelete)},
	"destroy":        {audit.OpDestroy, writers, false, validateChange, on((*fsmpb.Access).GetDestroy, (*access).destroy)},
	"describe":       {audit.OpDescribe, listers, true, validateRead, on((*fsmpb.Access).GetDescribe, (*access).describe)},
	"versions":       {audit.OpVersions, listers, true, validateRead, on((*fsmpb.Access).GetVersions, (*access).versions)},
	"use":            {audit.OpUse, agents, true, validateUse, on((*fsmpb.Access).GetUse, (*access).use)}, // a broker asks in the agent's name
	"issue_token":    {audit.OpIssueToken, agents, true, validateRead, on((*fsmpb.Access).GetIssueToken, (*access).issueToken)},
	"request_secret": {audit.OpRequestCreate, agents, false, validateRequest, on((*fsmpb.Access).GetRequestSecret, (*access).requestSecret)},
	"list_requests":  {audit.OpRequestList, writers, true, validateNothing, (*access).listRequests},
	"deny_request":   {audit.OpRequestDeny, []Class{ClassProvisioner}, false, validateRequest, on((*fsmpb.Access).GetDenyRequest, (*access).denyRequest)},
	"watch":          {audit.OpWatch, listers, true, validateWatch, on((*fsmpb.Access).GetWatch, (*access).watch)},

	"rotate_begin":    {audit.OpRotateBegin, writers, false, validateRotateBegin, on((*fsmpb.Access).GetRotateBegin, (*access).rotateBegin)},
	"rotate_stage":    {audit.OpRotateStage, writers, false, validateRotateStage, on((*fsmpb.Access).GetRotateStage, (*access).rotateStage)},
	"rotate_commit":   {audit.OpRotateCommit, writers, false, validateRotateCommit, on((*fsmpb.Access).GetRotateCommit, (*access).rotateCommit)},
	"rotate_abort":    {audit.OpRotateAbort, writers, false, validateChange, on((*fsmpb.Access).GetRotateAbort, (*access).rotateAbort)},
	"rotate_schedule": {audit.OpRotateSchedule, writers, false, validateRotateSchedule, on((*fsmpb.Access).GetRotateSchedule, (*access).rotateSchedule)},

	"audit_query":      {audit.OpAuditQuery, auditReaders, true, validateAuditQuery, on((*fsmpb.Access).GetAuditQuery, (*access).auditQuery)},
	"audit_tail":       {audit.OpAuditTail, auditReaders, true, validateAuditTail, on((*fsmpb.Access).GetAuditTail, (*access).auditTail)},
	"audit_verify":     {audit.OpAuditVerify, auditors, true, validateNothing, (*access).auditVerify},
	"audit_checkpoint": {audit.OpAuditCheckpoint, []Class{ClassOperator, ClassAuditor, ClassWitness}, true, validateNothing, on((*fsmpb.Access).GetAuditCheckpoint, (*access).auditCheckpoint)},

	"audit_archived":  {audit.OpAuditArchived, []Class{ClassAuditor}, false, validateNothing, on((*fsmpb.Access).GetAuditArchived, (*access).auditArchived)},
	"audit_remove":    {audit.OpAuditRemove, nodes, false, validateNothing, on((*fsmpb.Access).GetAuditRemove, (*access).auditRemove)},
	"audit_witnessed": {audit.OpAuditWitnessed, []Class{ClassWitness}, false, validateWitnessed, on((*fsmpb.Access).GetAuditWitnessed, (*access).auditWitnessed)},

	"bootstrap":       {audit.OpBootstrap, operators, false, validateBootstrap, on((*fsmpb.Access).GetBootstrap, (*access).bootstrap)},
	"token_create":    {audit.OpTokenCreate, operators, false, validateTokenCreate, on((*fsmpb.Access).GetTokenCreate, (*access).tokenCreate)},
	"token_list":      {audit.OpTokenList, operators, true, validateNothing, (*access).tokenList},
	"token_revoke":    {audit.OpTokenRevoke, operators, false, validateTokenRevoke, on((*fsmpb.Access).GetTokenRevoke, (*access).tokenRevoke)},
	"member_remove":   {audit.OpMemberRemove, operators, false, validateRemove, on((*fsmpb.Access).GetMemberRemove, (*access).memberRemove)},
	"member_transfer": {audit.OpMemberTransfer, operators, false, validateTransfer, on((*fsmpb.Access).GetMemberTransfer, (*access).memberTransfer)},
	"settings_get":    {audit.OpSettingsGet, operators, true, validateNothing, (*access).settingsGet},
	"settings_set":    {audit.OpSettingsSet, operators, false, validateSetting, on((*fsmpb.Access).GetSettingsSet, (*access).settingsSet)},
	"raise_level":     {audit.OpSettingsSet, activators, false, validateNothing, on((*fsmpb.Access).GetRaiseLevel, (*access).raiseLevel)},
	"open":            {audit.OpSettingsSet, operators, false, validateNothing, (*access).open},
	"block":           {audit.OpBlock, operators, false, validateBlock, on((*fsmpb.Access).GetBlock, (*access).block)},
	"unblock":         {audit.OpUnblock, operators, false, validateBlock, on((*fsmpb.Access).GetUnblock, (*access).unblock)},
	"block_list":      {audit.OpBlockList, operators, true, validateNothing, (*access).blockList},
	"identity_add":    {audit.OpIdentityAdd, operators, false, validateIdentityAdd, on((*fsmpb.Access).GetIdentityAdd, (*access).identityAdd)},
	"identity_remove": {audit.OpIdentityRemove, operators, false, validateIdentityRemove, on((*fsmpb.Access).GetIdentityRemove, (*access).identityRemove)},
	"identities_get":  {audit.OpIdentityList, operators, true, validateNothing, (*access).identitiesGet},
	"key_add":         {audit.OpKeyAdd, operators, false, validateKeyAdd, on((*fsmpb.Access).GetKeyAdd, (*access).keyAdd)},
	"keys_get":        {audit.OpKeysStatus, operators, true, validateNothing, (*access).keysGet},
	"backup_create":   {audit.OpBackupCreate, backupTakers, true, validateNothing, (*access).backupCreate},
	"backup_stored":   {audit.OpBackupStored, backupTakers, false, validateBackupStored, on((*fsmpb.Access).GetBackupStored, (*access).backupStored)},

	// Released audit tools refuse new operations, so these share older ones. Their rows' details tell them apart.
	"login":         {audit.OpIssueToken, mapped, true, validateLogin, on((*fsmpb.Access).GetLogin, (*access).login)},
	"broker_token":  {audit.OpIssueToken, agents, true, validateBrokerToken, on((*fsmpb.Access).GetBrokerToken, (*access).brokerToken)},
	"vault_token":   {audit.OpIssueToken, writers, true, validateVaultToken, on((*fsmpb.Access).GetVaultToken, (*access).vaultToken)},
	"renew_begin":   {audit.OpRotateBegin, agents, false, validateRenewBegin, on((*fsmpb.Access).GetRenewBegin, (*access).renewBegin)},
	"renew_commit":  {audit.OpRotateCommit, []Class{ClassBroker}, false, validateRenewCommit, on((*fsmpb.Access).GetRenewCommit, (*access).renewCommit)},
	"rollback":      {audit.OpPut, writers, false, validateChange, on((*fsmpb.Access).GetRollback, (*access).rollback)},
	"copy":          {audit.OpPut, operators, false, validateCopy, on((*fsmpb.Access).GetCopy, (*access).copy)},
	"oidc_add":      {audit.OpIdentityAdd, nodes, false, validateOIDCAdd, on((*fsmpb.Access).GetOidcAdd, (*access).oidcAdd)},
	"oidc_remove":   {audit.OpIdentityRemove, operators, false, validateOIDCRemove, on((*fsmpb.Access).GetOidcRemove, (*access).oidcRemove)},
	"oidc_set_keys": {audit.OpIdentityAdd, []Class{ClassKeysync}, false, validateOIDCSetKeys, on((*fsmpb.Access).GetOidcSetKeys, (*access).oidcSetKeys)},

	"delete_version":   {audit.OpDelete, writers, false, validateChange, on((*fsmpb.Access).GetDeleteVersion, (*access).deleteVersion)},
	"undelete_version": {audit.OpUndelete, writers, false, validateChange, on((*fsmpb.Access).GetUndeleteVersion, (*access).undeleteVersion)},

	"set_client_secret": {audit.OpRotateStage, []Class{ClassProvisioner}, false, validateClientSecret, on((*fsmpb.Access).GetSetClientSecret, (*access).setClientSecret)},
	"set_limit":         {audit.OpSettingsSet, []Class{ClassProvisioner}, false, validateSetLimit, on((*fsmpb.Access).GetSetLimit, (*access).setLimit)},

	"join":             {audit.OpMemberJoin, nodes, false, validateJoin, on((*fsmpb.Access).GetJoin, (*access).join)},
	"key_release":      {audit.OpKeyRelease, nodes, false, validateKeyRelease, on((*fsmpb.Access).GetKeyRelease, (*access).keyRelease)},
	"member_promote":   {audit.OpMemberPromote, nodes, false, validatePromote, on((*fsmpb.Access).GetMemberPromote, (*access).memberPromote)},
	"member_leave":     {audit.OpMemberLeave, nodes, false, validateNothing, on((*fsmpb.Access).GetMemberLeave, (*access).memberLeave)},
	"member_announce":  {audit.OpMemberAnnounce, nodes, false, validateAnnounce, on((*fsmpb.Access).GetMemberAnnounce, (*access).memberAnnounce)},
	"sweep":            {audit.OpSweep, nodes, false, validateSweep, on((*fsmpb.Access).GetSweep, (*access).sweep)},
	"index_scopes":     {audit.OpSweep, nodes, false, validateIndexScopes, on((*fsmpb.Access).GetIndexScopes, (*access).indexScopes)},
	"throttle_summary": {audit.OpThrottled, nodes, false, validateThrottled, on((*fsmpb.Access).GetThrottleSummary, (*access).throttled)},
	"identity_refused": {audit.OpIdentityRefused, nodes, false, validateIdentityRefused, on((*fsmpb.Access).GetIdentityRefused, (*access).identityRefused)},
	"key_durable":      {audit.OpKeyDurable, nodes, false, validateKeyDurable, on((*fsmpb.Access).GetKeyDurable, (*access).keyDurable)},
	"key_activate":     {audit.OpKeyActivate, activators, false, validateKeyActivate, on((*fsmpb.Access).GetKeyActivate, (*access).keyActivate)},
	"key_rewrap":       {audit.OpKeyRewrap, nodes, false, validateRewrap, on((*fsmpb.Access).GetKeyRewrap, (*access).keyRewrap)},
	"recover":          {audit.OpRecover, nodes, false, validateRecover, on((*fsmpb.Access).GetRecover, (*access).recover)},
	"key_use":          {audit.OpKeyUse, nodes, false, validateKeyUse, on((*fsmpb.Access).GetKeyUse, (*access).keyUse)},
	"recovery_create":  {audit.OpRecoveryCreate, nodes, false, validateRecoveryKey, on((*fsmpb.Access).GetRecoveryCreate, (*access).recoveryCreate)},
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
		return operation{audited: audit.Operation(op.GetOperation()), validate: validateWrongClass}
	}
	name, _ := chosenOp(a)
	return operations[name]
}

// chosenOp returns the name and the message of an access's operation, if it has one. Every node asks several times for each access,
// so the frequent operations avoid reflection.
func chosenOp(a *fsmpb.Access) (protoreflect.Name, protoreflect.ProtoMessage) {
	switch {
	case a.GetGet() != nil:
		return "get", a.GetGet()
	case a.GetPut() != nil:
		return "put", a.GetPut()
	case a.GetUse() != nil:
		return "use", a.GetUse()
	}
	m := a.ProtoReflect()
	f := m.WhichOneof(opField)
	if f == nil {
		return "", nil
	}
	return f.Name(), m.Get(f).Message().Interface()
}

// OperationOf is the audit's name for an access.
func OperationOf(a *fsmpb.Access) audit.Operation { return operationOf(a).audited }

// Callers returns the classes that may ask for an operation.
func Callers(audited audit.Operation) []Class {
	for i := range opField.Fields().Len() {
		if op := operations[opField.Fields().Get(i).Name()]; op.audited == audited {
			return slices.Clone(op.callers)
		}
	}
	return nil
}

// ReadOnly reports whether an access is a read. A read adds an audit row and changes no secret. Reading a canary is also counted, and
// may block the caller. Granting an SVID also records the login key, and the use of a capped secret is counted.
func ReadOnly(a *fsmpb.Access) bool { return operationOf(a).reads }
