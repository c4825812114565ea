package api

import (
	"path"
	"slices"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm"
)

// TestMethodTable: every RPC of the API has a line, every line has an RPC, and only agents get values, and
// brokers those that they use.
func TestMethodTable(t *testing.T) {
	table := methodTable(services{})
	found := map[string]bool{"/grpc.health.v1.Health/Check": true, vaultLoginMethod: true, vaultTokenMethod: true}
	for _, file := range []protoreflect.FileDescriptor{
		hexrv1.File_api_hexr_v1_vault_proto, hexrv1.File_api_hexr_v1_audit_proto, hexrv1.File_api_hexr_v1_cluster_proto, hexrv1.File_api_hexr_v1_session_proto,
		hexrv1.File_api_hexr_v1_auth_proto,
	} {
		for i := range file.Services().Len() {
			service := file.Services().Get(i)
			for j := range service.Methods().Len() {
				m := service.Methods().Get(j)
				name := "/" + string(service.FullName()) + "/" + string(m.Name())
				found[name] = true
				line := table[name]
				if line == nil {
					t.Errorf("%s has no line in the method table", name)
					continue
				}
				if service.FullName().Parent() == "hexr.v1" && !m.IsStreamingServer() && line.handle == nil {
					t.Errorf("%s has no handler", name)
				}
			}
		}
	}
	peer := []string{"Propose", "Join", "Enter", "Status", "Root", "Change", "CheckRemoval", "Key", "KeyUse", "Sign"}
	for _, m := range peer {
		found["/hexr.cluster.v1.Peer/"+m] = true
	}
	for name, line := range table {
		if !found[name] {
			t.Errorf("%s is in the method table, and is no RPC", name)
		}
		if len(line.classes) == 0 && !isLogin(name) {
			t.Errorf("%s has no class", name)
		}
	}
	for name, class := range map[string]fsm.Class{
		hexrv1.Vault_Get_FullMethodName: fsm.ClassAgent, hexrv1.Vault_BatchGet_FullMethodName: fsm.ClassAgent, hexrv1.Vault_Use_FullMethodName: fsm.ClassBroker,
		hexrv1.Vault_IssueToken_FullMethodName: fsm.ClassAgent,
	} {
		if c := table[name].classes; len(c) != 1 || c[0] != class {
			t.Errorf("%s is not for the class %s alone", name, class)
		}
	}
}

func TestBackupClassCanOnlyBackUp(t *testing.T) {
	var allowed []string
	for name, line := range methodTable(services{}) {
		if slices.Contains(line.classes, fsm.ClassBackup) {
			allowed = append(allowed, path.Base(name))
		}
	}
	if slices.Sort(allowed); !slices.Equal(allowed, []string{"Backup", "BackupStored", "Check", "ReportBackups", "RequireLevel", "Status", "WhoAmI"}) {
		t.Errorf("it may call %v", allowed)
	}
}

// TestChangesHaveRequestIDs: whatever changes something has a request id, under which it is
// done once.
func TestChangesHaveRequestIDs(t *testing.T) {
	without := map[string]string{
		hexrv1.Vault_Get_FullMethodName: "reads", hexrv1.Vault_BatchGet_FullMethodName: "reads", hexrv1.Vault_List_FullMethodName: "reads",
		hexrv1.Vault_Describe_FullMethodName: "reads", hexrv1.Vault_Versions_FullMethodName: "reads", hexrv1.Vault_WhoAmI_FullMethodName: "reads",
		hexrv1.Vault_Use_FullMethodName: "reads", hexrv1.Vault_CheckUse_FullMethodName: "reads", hexrv1.Vault_IssueToken_FullMethodName: "reads",
		hexrv1.Auth_Login_FullMethodName: "reads", hexrv1.Auth_BrokerToken_FullMethodName: "reads", hexrv1.Auth_ListOIDCIssuers_FullMethodName: "reads",
		hexrv1.Vault_ListRequests_FullMethodName: "reads", hexrv1.Auth_ListSignInProviders_FullMethodName: "reads",
		hexrv1.Audit_Query_FullMethodName: "reads", hexrv1.Audit_Checkpoint_FullMethodName: "reads", hexrv1.Audit_Consistency_FullMethodName: "reads",
		hexrv1.Cluster_Status_FullMethodName: "reads", hexrv1.Cluster_Members_FullMethodName: "reads",
		hexrv1.Cluster_ListTokens_FullMethodName: "reads", hexrv1.Cluster_GetSettings_FullMethodName: "reads",
		hexrv1.Cluster_ListBlocks_FullMethodName: "reads", hexrv1.Cluster_KeysStatus_FullMethodName: "reads",
		hexrv1.Cluster_ListIdentities_FullMethodName: "reads", hexrv1.Cluster_TestIdentity_FullMethodName: "reads",
		hexrv1.Cluster_RequireLevel_FullMethodName: "reads", hexrv1.Cluster_FinishUpgrade_FullMethodName: "changes nothing the second time",
		hexrv1.Cluster_TransferLeadership_FullMethodName: "leaders change by themselves, too",
		hexrv1.Cluster_CreateToken_FullMethodName:        "a token whose answer was lost is known to nobody",
		hexrv1.Cluster_ReportBackups_FullMethodName:      "replaces the last report",
	}
	for name, line := range methodTable(services{}) {
		if line.handle == nil {
			continue
		}
		_, has := line.handle.newRequest().(interface{ GetRequestId() []byte })
		if reason := without[name]; has == (reason != "") {
			t.Errorf("%s has a request id: %v, though it %s", name, has, reason)
		}
	}
}
