package api

import (
	"context"
	"strings"

	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm"
)

// method is a line of the method table. An RPC without a line is refused, and fails a test.
type method struct {
	name    string
	classes []fsm.Class // that may call it
	// audited is the operation in the call's audit row. 0: the node answers by itself, without a row.
	audited audit.Operation
	// handle answers a unary method. Streams have none, nor do the methods of other services.
	handle *handler
}

// needsCluster reports whether a node that belongs to no cluster yet refuses the method. The nodes'
// own Peer service decides that by itself.
func (m *method) needsCluster() bool {
	switch m.name {
	case hexrv1.Cluster_Init_FullMethodName, hexrv1.Cluster_Status_FullMethodName, hexrv1.Vault_WhoAmI_FullMethodName:
		return false
	}
	return strings.HasPrefix(m.name, "/hexr.v1.")
}

// Only the Vault-compatible routes call these methods. They are not RPCs, and the routes bring their handlers.
const (
	vaultLoginMethod = "/vault/Login"
	vaultTokenMethod = "/vault/Token"
)

// isLogin reports whether a method is part of logging in, and so takes no caller from the connection.
func isLogin(method string) bool {
	return method == hexrv1.Auth_Login_FullMethodName || method == vaultLoginMethod || method == hexrv1.Auth_ListSignInProviders_FullMethodName
}

// handler calls a service's method with messages whose type is not known until the call.
type handler struct {
	newRequest func() proto.Message
	run        func(context.Context, proto.Message) (proto.Message, error)
}

func unary[Req, Resp proto.Message](fn func(context.Context, Req) (Resp, error)) *handler {
	var none Req
	return &handler{
		newRequest: func() proto.Message { return none.ProtoReflect().New().Interface() },
		run:        func(ctx context.Context, req proto.Message) (proto.Message, error) { return fn(ctx, req.(Req)) },
	}
}

// audited is the line of a method that goes through the log. The rules say which classes may call it.
func audited(name string, op audit.Operation, handle *handler) *method {
	return &method{name, fsm.Callers(op), op, handle}
}

// Who may call the other methods.
var (
	operatorsAndAuditors = []fsm.Class{fsm.ClassOperator, fsm.ClassAuditor}
	signers              = fsm.Callers(audit.OpAuditCheckpoint)
	nodes                = []fsm.Class{fsm.ClassNode}
	brokers              = []fsm.Class{fsm.ClassBroker}
	allButScrapers       = []fsm.Class{fsm.ClassAgent, fsm.ClassProvisioner, fsm.ClassOperator, fsm.ClassAuditor, fsm.ClassTenantAuditor, fsm.ClassNode, fsm.ClassBroker, fsm.ClassWitness, fsm.ClassKeysync, fsm.ClassBackup}
)

// methodTable has all methods that a node answers.
func methodTable(s services) map[string]*method {
	table := map[string]*method{}
	for _, m := range []*method{
		audited(hexrv1.Vault_Put_FullMethodName, audit.OpPut, unary(s.vault.Put)),
		audited(hexrv1.Vault_Get_FullMethodName, audit.OpGet, unary(s.vault.Get)),
		audited(hexrv1.Vault_BatchGet_FullMethodName, audit.OpGet, unary(s.vault.BatchGet)),
		audited(hexrv1.Vault_List_FullMethodName, audit.OpList, unary(s.vault.List)),
		audited(hexrv1.Vault_Delete_FullMethodName, audit.OpDelete, unary(s.vault.Delete)),
		audited(hexrv1.Vault_Undelete_FullMethodName, audit.OpUndelete, unary(s.vault.Undelete)),
		audited(hexrv1.Vault_Rollback_FullMethodName, audit.OpPut, unary(s.vault.Rollback)),
		{hexrv1.Vault_Copy_FullMethodName, []fsm.Class{fsm.ClassOperator}, audit.OpPut, unary(s.vault.Copy)},
		audited(hexrv1.Vault_Destroy_FullMethodName, audit.OpDestroy, unary(s.vault.Destroy)),
		audited(hexrv1.Vault_Describe_FullMethodName, audit.OpDescribe, unary(s.vault.Describe)),
		audited(hexrv1.Vault_Versions_FullMethodName, audit.OpVersions, unary(s.vault.Versions)),
		audited(hexrv1.Vault_Watch_FullMethodName, audit.OpWatch, nil),
		audited(hexrv1.Vault_RotateBegin_FullMethodName, audit.OpRotateBegin, unary(s.vault.RotateBegin)),
		audited(hexrv1.Vault_RotateStage_FullMethodName, audit.OpRotateStage, unary(s.vault.RotateStage)),
		audited(hexrv1.Vault_RotateCommit_FullMethodName, audit.OpRotateCommit, unary(s.vault.RotateCommit)),
		audited(hexrv1.Vault_RotateAbort_FullMethodName, audit.OpRotateAbort, unary(s.vault.RotateAbort)),
		audited(hexrv1.Vault_SetRotation_FullMethodName, audit.OpRotateSchedule, unary(s.vault.SetRotation)),
		{hexrv1.Vault_Use_FullMethodName, brokers, audit.OpUse, unary(s.vault.Use)}, // in the log, the caller is the agent
		{hexrv1.Vault_CheckUse_FullMethodName, brokers, 0, unary(s.vault.CheckUse)},
		{hexrv1.Vault_RenewBegin_FullMethodName, brokers, audit.OpRotateBegin, unary(s.vault.RenewBegin)}, // in the log, the caller is the agent
		{hexrv1.Vault_RenewCommit_FullMethodName, brokers, audit.OpRotateCommit, unary(s.vault.RenewCommit)},
		{hexrv1.Vault_SetClientSecret_FullMethodName, []fsm.Class{fsm.ClassProvisioner}, audit.OpRotateStage, unary(s.vault.SetClientSecret)},
		{hexrv1.Vault_SetLimit_FullMethodName, []fsm.Class{fsm.ClassProvisioner}, audit.OpSettingsSet, unary(s.vault.SetLimit)},
		audited(hexrv1.Vault_IssueToken_FullMethodName, audit.OpIssueToken, unary(s.vault.IssueToken)),
		audited(hexrv1.Vault_RequestSecret_FullMethodName, audit.OpRequestCreate, unary(s.vault.RequestSecret)),
		audited(hexrv1.Vault_ListRequests_FullMethodName, audit.OpRequestList, unary(s.vault.ListRequests)),
		audited(hexrv1.Vault_DenyRequest_FullMethodName, audit.OpRequestDeny, unary(s.vault.DenyRequest)),
		{hexrv1.Vault_WhoAmI_FullMethodName, allButScrapers, 0, unary(s.vault.WhoAmI)},

		{hexrv1.Auth_Login_FullMethodName, nil, audit.OpIssueToken, unary(s.auth.Login)}, // in the log, the caller is the token's holder
		{hexrv1.Auth_ListSignInProviders_FullMethodName, nil, 0, unary(s.auth.ListSignInProviders)},
		audited(hexrv1.Auth_BrokerToken_FullMethodName, audit.OpIssueToken, unary(s.auth.BrokerToken)),
		{hexrv1.Auth_ListOIDCIssuers_FullMethodName, []fsm.Class{fsm.ClassOperator, fsm.ClassAuditor, fsm.ClassKeysync}, 0, unary(s.auth.ListOIDCIssuers)},
		audited(hexrv1.Auth_RemoveOIDCIssuer_FullMethodName, audit.OpIdentityRemove, unary(s.auth.RemoveOIDCIssuer)),
		{hexrv1.Auth_SetOIDCKeys_FullMethodName, []fsm.Class{fsm.ClassKeysync}, audit.OpIdentityAdd, unary(s.auth.SetOIDCKeys)},
		{vaultLoginMethod, nil, audit.OpIssueToken, nil},
		{vaultTokenMethod, []fsm.Class{fsm.ClassAgent, fsm.ClassProvisioner}, audit.OpIssueToken, nil},

		audited(hexrv1.Audit_Query_FullMethodName, audit.OpAuditQuery, unary(s.audit.Query)),
		audited(hexrv1.Audit_Tail_FullMethodName, audit.OpAuditTail, nil),
		audited(hexrv1.Audit_Verify_FullMethodName, audit.OpAuditVerify, nil),
		audited(hexrv1.Audit_Checkpoint_FullMethodName, audit.OpAuditCheckpoint, unary(s.audit.Checkpoint)),
		audited(hexrv1.Audit_Archived_FullMethodName, audit.OpAuditArchived, unary(s.audit.Archived)),
		{hexrv1.Audit_Consistency_FullMethodName, signers, 0, unary(s.audit.Consistency)},
		audited(hexrv1.Audit_Witnessed_FullMethodName, audit.OpAuditWitnessed, unary(s.audit.Witnessed)),

		audited(hexrv1.Cluster_Init_FullMethodName, audit.OpBootstrap, unary(s.cluster.Init)),
		{hexrv1.Cluster_Status_FullMethodName, allButScrapers, 0, unary(s.cluster.Status)},
		{hexrv1.Cluster_Members_FullMethodName, operatorsAndAuditors, 0, unary(s.cluster.Members)},
		audited(hexrv1.Cluster_RemoveMember_FullMethodName, audit.OpMemberRemove, unary(s.cluster.RemoveMember)),
		audited(hexrv1.Cluster_TransferLeadership_FullMethodName, audit.OpMemberTransfer, unary(s.cluster.TransferLeadership)),
		audited(hexrv1.Cluster_FinishUpgrade_FullMethodName, audit.OpSettingsSet, unary(s.cluster.FinishUpgrade)),
		audited(hexrv1.Cluster_Open_FullMethodName, audit.OpSettingsSet, unary(s.cluster.Open)),
		{hexrv1.Cluster_RequireLevel_FullMethodName, allButScrapers, 0, unary(s.cluster.RequireLevel)},
		audited(hexrv1.Cluster_CreateToken_FullMethodName, audit.OpTokenCreate, unary(s.cluster.CreateToken)),
		audited(hexrv1.Cluster_ListTokens_FullMethodName, audit.OpTokenList, unary(s.cluster.ListTokens)),
		audited(hexrv1.Cluster_RevokeToken_FullMethodName, audit.OpTokenRevoke, unary(s.cluster.RevokeToken)),
		audited(hexrv1.Cluster_GetSettings_FullMethodName, audit.OpSettingsGet, unary(s.cluster.GetSettings)),
		audited(hexrv1.Cluster_SetSetting_FullMethodName, audit.OpSettingsSet, unary(s.cluster.SetSetting)),
		audited(hexrv1.Cluster_Block_FullMethodName, audit.OpBlock, unary(s.cluster.Block)),
		audited(hexrv1.Cluster_Unblock_FullMethodName, audit.OpUnblock, unary(s.cluster.Unblock)),
		audited(hexrv1.Cluster_ListBlocks_FullMethodName, audit.OpBlockList, unary(s.cluster.ListBlocks)),
		audited(hexrv1.Cluster_AddIdentity_FullMethodName, audit.OpIdentityAdd, unary(s.cluster.AddIdentity)),
		audited(hexrv1.Cluster_RemoveIdentity_FullMethodName, audit.OpIdentityRemove, unary(s.cluster.RemoveIdentity)),
		audited(hexrv1.Cluster_ListIdentities_FullMethodName, audit.OpIdentityList, unary(s.cluster.ListIdentities)),
		audited(hexrv1.Cluster_TestIdentity_FullMethodName, audit.OpIdentityList, unary(s.cluster.TestIdentity)),
		audited(hexrv1.Cluster_KeysStatus_FullMethodName, audit.OpKeysStatus, unary(s.cluster.KeysStatus)),
		audited(hexrv1.Cluster_RotateKeys_FullMethodName, audit.OpKeyAdd, unary(s.cluster.RotateKeys)),
		{hexrv1.Cluster_ActivateKey_FullMethodName, []fsm.Class{fsm.ClassOperator}, audit.OpKeyActivate, unary(s.cluster.ActivateKey)}, // nodes activate keys too, but not here
		audited(hexrv1.Cluster_Backup_FullMethodName, audit.OpBackupCreate, nil),
		audited(hexrv1.Cluster_BackupStored_FullMethodName, audit.OpBackupStored, unary(s.cluster.BackupStored)),
		{hexrv1.Cluster_ReportBackups_FullMethodName, fsm.Callers(audit.OpBackupStored), 0, unary(s.cluster.ReportBackups)},

		// Of other services, which put their own accesses through the log.
		{"/hexr.cluster.v1.Peer/Propose", nodes, 0, nil}, // the log decides each access in it
		audited("/hexr.cluster.v1.Peer/Join", audit.OpMemberJoin, nil),
		{"/hexr.cluster.v1.Peer/Enter", nodes, 0, nil},
		{"/hexr.cluster.v1.Peer/Status", nodes, 0, nil},
		{"/hexr.cluster.v1.Peer/Root", nodes, 0, nil},
		audited("/hexr.cluster.v1.Peer/Change", audit.OpMemberAnnounce, nil),
		{"/hexr.cluster.v1.Peer/CheckRemoval", nodes, 0, nil},
		audited("/hexr.cluster.v1.Peer/Key", audit.OpKeyRelease, nil),
		{"/hexr.cluster.v1.Peer/KeyUse", nodes, 0, nil},
		{"/hexr.cluster.v1.Peer/Sign", nodes, 0, nil},
		{"/grpc.health.v1.Health/Check", allButScrapers, 0, nil},
	} {
		table[m.name] = m
	}
	return table
}
