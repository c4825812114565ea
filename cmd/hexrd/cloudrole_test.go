package main

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// TestRoleFlags: the flags of a provider make its role, and those of two don't go together.
func TestRoleFlags(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		flags string
		want  *hexrv1.CloudRole // nil: an error that says why
		why   string
	}{
		{"--role arn --region r --session-seconds 900", &hexrv1.CloudRole{Provider: "aws", Settings: map[string]string{"role_arn": "arn", "region": "r", "session_seconds": "900"}}, ""},
		{"--role arn --audience own", &hexrv1.CloudRole{Provider: "aws", Audience: "own", Settings: map[string]string{"role_arn": "arn"}}, ""},
		{"--gcp-provider projects/1/p --service-account a@b", &hexrv1.CloudRole{Provider: "gcp", Audience: "//iam.googleapis.com/projects/1/p", Settings: map[string]string{"service_account": "a@b"}}, ""},
		{"--azure-tenant t --client-id c", &hexrv1.CloudRole{Provider: "azure", Settings: map[string]string{"tenant_id": "t", "client_id": "c"}}, ""},
		{"--identity-provider i --service-account s", &hexrv1.CloudRole{Provider: "openai", Settings: map[string]string{"identity_provider_id": "i", "service_account_id": "s"}}, ""},
		{"--federation-rule f --organization o --service-account s", &hexrv1.CloudRole{Provider: "anthropic", Settings: map[string]string{
			"federation_rule_id": "f", "organization_id": "o", "service_account_id": "s",
		}}, ""},
		{"", nil, "specify the role"},
		{"--region r", nil, "specify the role with one of --role, "},
		{"--role arn --client-id c", nil, "--client-id requires --azure-tenant"},
		{"--role arn --azure-tenant t", nil, "--role and --azure-tenant"},
		{"--role arn --service-account s", nil, "does not apply to aws"},
	} {
		cmd := newCloudPutCommand()
		if err := cmd.ParseFlags(strings.Fields(c.flags)); err != nil {
			t.Fatal(err)
		}
		role, err := roleOf(cmd)
		if c.want != nil && (err != nil || !proto.Equal(role, c.want)) || c.want == nil && (err == nil || !strings.Contains(err.Error(), c.why)) {
			t.Errorf("%q: %v, %v; want %v%s", c.flags, role, err, c.want, c.why)
		}
	}
}
