package api

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm"
)

// route says what to do with a request: call a method of the API, or serve a page.
type route struct {
	method   string // full gRPC name
	variable string // the part of the path that changes, e.g. a secret's path
	decode   decoder
	// Methods that stream answer with JSON lines or with server-sent events.
	lines  func(s services, ctx context.Context, req proto.Message, out *jsonLines) error
	events func(s services, ctx context.Context, req proto.Message, out *eventStream) error

	page    func(*httpTransport, http.ResponseWriter, *http.Request)
	classes []fsm.Class // that may see the page; the method table has those of methods
}

const loginPath = "/v1/login"

// fixedRoutes have no variable: by path, then HTTP method.
var fixedRoutes = map[string]map[string]route{
	"/v1/secrets":                {"GET": {method: hexrv1.Vault_List_FullMethodName, decode: decodeAs[hexrv1.ListRequest]("")}},
	"/v1/secrets:batchGet":       {"POST": {method: hexrv1.Vault_BatchGet_FullMethodName, decode: decodeBatchGet}},
	"/v1/cloud-tokens":           {"POST": {method: hexrv1.Vault_IssueToken_FullMethodName, decode: decodeAs[hexrv1.IssueTokenRequest]("")}},
	"/v1/requests":               {"GET": {method: hexrv1.Vault_ListRequests_FullMethodName, decode: decodeAs[hexrv1.ListRequestsRequest]("")}},
	"/v1/watch":                  {"GET": {method: hexrv1.Vault_Watch_FullMethodName, decode: decodeWatch, events: watchEvents}},
	"/v1/whoami":                 {"GET": {method: hexrv1.Vault_WhoAmI_FullMethodName, decode: decodeAs[hexrv1.WhoAmIRequest]("")}},
	"/v1/audit":                  {"GET": {method: hexrv1.Audit_Query_FullMethodName, decode: decodeAs[hexrv1.QueryRequest]("")}},
	"/v1/audit/checkpoint":       {"GET": {method: hexrv1.Audit_Checkpoint_FullMethodName, decode: decodeAs[hexrv1.CheckpointRequest]("")}},
	"/v1/audit/tail":             {"GET": {method: hexrv1.Audit_Tail_FullMethodName, decode: decodeAs[hexrv1.TailRequest](""), lines: tailLines}},
	"/v1/audit/verify":           {"GET": {method: hexrv1.Audit_Verify_FullMethodName, decode: decodeAs[hexrv1.VerifyRequest](""), lines: verifyLines}},
	"/v1/cluster/init":           {"POST": {method: hexrv1.Cluster_Init_FullMethodName, decode: decodeAs[hexrv1.InitRequest]("")}},
	"/v1/cluster/status":         {"GET": {method: hexrv1.Cluster_Status_FullMethodName, decode: decodeAs[hexrv1.StatusRequest]("")}},
	"/v1/cluster/members":        {"GET": {method: hexrv1.Cluster_Members_FullMethodName, decode: decodeAs[hexrv1.MembersRequest]("")}},
	"/v1/cluster/transfer":       {"POST": {method: hexrv1.Cluster_TransferLeadership_FullMethodName, decode: decodeAs[hexrv1.TransferLeadershipRequest]("")}},
	"/v1/cluster/open":           {"POST": {method: hexrv1.Cluster_Open_FullMethodName, decode: decodeAs[hexrv1.OpenRequest]("")}},
	"/v1/cluster/upgrade:finish": {"POST": {method: hexrv1.Cluster_FinishUpgrade_FullMethodName, decode: decodeAs[hexrv1.FinishUpgradeRequest]("")}},
	"/v1/cluster/level:require":  {"POST": {method: hexrv1.Cluster_RequireLevel_FullMethodName, decode: decodeAs[hexrv1.RequireLevelRequest]("")}},
	"/v1/cluster/tokens": {
		"GET":  {method: hexrv1.Cluster_ListTokens_FullMethodName, decode: decodeAs[hexrv1.ListTokensRequest]("")},
		"POST": {method: hexrv1.Cluster_CreateToken_FullMethodName, decode: decodeAs[hexrv1.CreateTokenRequest]("")},
	},
	"/v1/cluster/settings": {"GET": {method: hexrv1.Cluster_GetSettings_FullMethodName, decode: decodeAs[hexrv1.GetSettingsRequest]("")}},
	"/v1/cluster/keys": {
		"GET":  {method: hexrv1.Cluster_KeysStatus_FullMethodName, decode: decodeAs[hexrv1.KeysStatusRequest]("")},
		"POST": {method: hexrv1.Cluster_RotateKeys_FullMethodName, decode: decodeAs[hexrv1.RotateKeysRequest]("")},
	},
	"/v1/cluster/keys:activate": {"POST": {method: hexrv1.Cluster_ActivateKey_FullMethodName, decode: decodeAs[hexrv1.ActivateKeyRequest]("")}},
	"/v1/cluster/blocks": {
		"GET":    {method: hexrv1.Cluster_ListBlocks_FullMethodName, decode: decodeAs[hexrv1.ListBlocksRequest]("")},
		"POST":   {method: hexrv1.Cluster_Block_FullMethodName, decode: decodeAs[hexrv1.BlockRequest]("")},
		"DELETE": {method: hexrv1.Cluster_Unblock_FullMethodName, decode: decodeAs[hexrv1.UnblockRequest]("")},
	},
	"/v1/cluster/identities": {
		"GET":    {method: hexrv1.Cluster_ListIdentities_FullMethodName, decode: decodeAs[hexrv1.ListIdentitiesRequest]("")},
		"POST":   {method: hexrv1.Cluster_AddIdentity_FullMethodName, decode: decodeAddIdentity},
		"DELETE": {method: hexrv1.Cluster_RemoveIdentity_FullMethodName, decode: decodeAs[hexrv1.RemoveIdentityRequest]("")},
	},
	"/v1/cluster/identities:test": {"GET": {method: hexrv1.Cluster_TestIdentity_FullMethodName, decode: decodeAs[hexrv1.TestIdentityRequest]("")}},
	loginPath:                     {"POST": {method: hexrv1.Auth_Login_FullMethodName, decode: decodeLogin}},
	"/v1/broker-tokens":           {"POST": {method: hexrv1.Auth_BrokerToken_FullMethodName, decode: decodeAs[hexrv1.BrokerTokenRequest]("")}},
	"/v1/cluster/oidc":            {"GET": {method: hexrv1.Auth_ListOIDCIssuers_FullMethodName, decode: decodeAs[hexrv1.ListOIDCIssuersRequest]("")}},
	"/metrics":                    {"GET": {page: metricsPage, classes: append([]fsm.Class{fsm.ClassScraper}, operatorsAndAuditors...)}},
	"/v1/openapi.yaml":            {"GET": {page: openAPIPage, classes: allButScrapers}},
}

// variableRoutes end with a variable of one segment.
var variableRoutes = map[string]map[string]route{
	"/v1/cluster/members/":  {"DELETE": {method: hexrv1.Cluster_RemoveMember_FullMethodName, decode: decodeAs[hexrv1.RemoveMemberRequest]("node_id")}},
	"/v1/cluster/tokens/":   {"DELETE": {method: hexrv1.Cluster_RevokeToken_FullMethodName, decode: decodeAs[hexrv1.RevokeTokenRequest]("id")}},
	"/v1/cluster/oidc/":     {"DELETE": {method: hexrv1.Auth_RemoveOIDCIssuer_FullMethodName, decode: decodeAs[hexrv1.RemoveOIDCIssuerRequest]("name")}},
	"/v1/cluster/settings/": {"PUT": {method: hexrv1.Cluster_SetSetting_FullMethodName, decode: decodeAs[hexrv1.SetSettingRequest]("name")}},
}

const secretsPrefix = "/v1/secrets/"

// secretRoutes are for the path of a secret, by the verb after it.
var secretRoutes = map[string]map[string]route{
	"": {
		"GET":    {method: hexrv1.Vault_Get_FullMethodName, decode: decodeAs[hexrv1.GetRequest]("path")},
		"PUT":    {method: hexrv1.Vault_Put_FullMethodName, decode: decodePut},
		"DELETE": {method: hexrv1.Vault_Delete_FullMethodName, decode: decodeAs[hexrv1.DeleteRequest]("path")},
	},
	":describe": {"GET": {method: hexrv1.Vault_Describe_FullMethodName, decode: decodeAs[hexrv1.DescribeRequest]("path")}},
	":versions": {"GET": {method: hexrv1.Vault_Versions_FullMethodName, decode: decodeAs[hexrv1.VersionsRequest]("path")}},
	":undelete": {"POST": {method: hexrv1.Vault_Undelete_FullMethodName, decode: decodeUndelete}},
	":rollback": {"POST": {method: hexrv1.Vault_Rollback_FullMethodName, decode: decodeRollback}},
	":copy":     {"POST": {method: hexrv1.Vault_Copy_FullMethodName, decode: decodeAs[hexrv1.CopyRequest]("path")}},
	":limit":    {"POST": {method: hexrv1.Vault_SetLimit_FullMethodName, decode: decodeAs[hexrv1.SetLimitRequest]("path")}},
	":request":  {"POST": {method: hexrv1.Vault_RequestSecret_FullMethodName, decode: decodeAs[hexrv1.RequestSecretRequest]("path")}},
	":deny":     {"POST": {method: hexrv1.Vault_DenyRequest_FullMethodName, decode: decodeAs[hexrv1.DenyRequestRequest]("path")}},

	":rotateBegin":  {"POST": {method: hexrv1.Vault_RotateBegin_FullMethodName, decode: decodeAs[hexrv1.RotateBeginRequest]("path")}},
	":rotateStage":  {"POST": {method: hexrv1.Vault_RotateStage_FullMethodName, decode: decodeRotateStage}},
	":rotateCommit": {"POST": {method: hexrv1.Vault_RotateCommit_FullMethodName, decode: decodeAs[hexrv1.RotateCommitRequest]("path")}},
	":rotateAbort":  {"POST": {method: hexrv1.Vault_RotateAbort_FullMethodName, decode: decodeAs[hexrv1.RotateAbortRequest]("path")}},
	":rotation":     {"POST": {method: hexrv1.Vault_SetRotation_FullMethodName, decode: decodeSetRotation}},
}

// findRoute takes a path as it was sent: %2F is a slash, nothing is cleaned or redirected, and a//b is
// not the path of a secret. If it refuses the method, it sets the answer's Allow header.
func findRoute(answer http.Header, r *http.Request) (*route, error) {
	path := r.URL.EscapedPath()
	if methods, ok := fixedRoutes[path]; ok {
		return forMethod(answer, methods, r, "")
	}
	if rest, ok := strings.CutPrefix(path, secretsPrefix); ok {
		verb := ""
		if i := strings.LastIndexByte(rest, ':'); i >= 0 {
			rest, verb = rest[:i], rest[i:]
		}
		secret, err := url.PathUnescape(rest)
		if err != nil {
			return nil, invalid("path: invalid percent-encoding")
		}
		methods, ok := secretRoutes[verb]
		if !ok {
			return nil, invalid("path: unknown verb; use :describe, :versions, :undelete, :rollback, :limit, :request, :deny, :rotateBegin, :rotateStage, :rotateCommit, :rotateAbort or :rotation")
		}
		rt, err := forMethod(answer, methods, r, secret)
		if err == nil && rt.method == hexrv1.Vault_Delete_FullMethodName && r.URL.Query().Has("destroy") {
			rt.method, rt.decode = hexrv1.Vault_Destroy_FullMethodName, decodeDestroy
		}
		return rt, err
	}
	for prefix, methods := range variableRoutes {
		if rest, ok := strings.CutPrefix(path, prefix); ok {
			v, err := url.PathUnescape(rest)
			if err != nil || v == "" {
				return nil, invalid("path: invalid percent-encoding")
			}
			return forMethod(answer, methods, r, v)
		}
	}
	return nil, errUnknownMethod
}

// forMethod picks the route of the request's HTTP method.
func forMethod(answer http.Header, methods map[string]route, r *http.Request, variable string) (*route, error) {
	rt, ok := methods[r.Method]
	if !ok {
		return nil, methodNotAllowed(answer, slices.Sorted(maps.Keys(methods))...)
	}
	if !utf8.ValidString(variable) {
		return nil, invalid("path: not valid UTF-8")
	}
	rt.variable = variable
	return &rt, nil
}
