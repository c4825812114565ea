package system

import (
	"testing"

	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestRunWithCloudRoles: a program finds a token for each of its cloud roles, and doesn't start if it can't have one.
func TestRunWithCloudRoles(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c, tenant := newTenant(t)
	s := newScript(t, c.Dir)
	provisioner, agent := "/hexr/provisioner/"+tenant+"/ann", tenant+"/my-agent"
	s.run(provisioner, 0, "cloud", "put", "cloud/azure", "--azure-tenant", "t", "--client-id", "c", "--agent", agent)
	s.run(provisioner, 0, "cloud", "put", "cloud/other", "--azure-tenant", "t", "--client-id", "d", "--agent", agent)
	s.run(provisioner, 0, "cloud", "put", "openai", "--identity-provider", "i", "--service-account", "s", "--agent", agent)

	s.run(provisioner, 0, "cloud", "put", "cloud/aws", "--role", "arn:aws:iam::123456789012:role/r", "--agent", agent)
	const both = "test -s $AZURE_FEDERATED_TOKEN_FILE && test -s $AWS_WEB_IDENTITY_TOKEN_FILE"
	s.run(agent, 0, "run", "--", "env", "-u", dev.DirEnv, // no broker is known, and the role for OpenAI needs none
		binary(t), "run", "--cloud", "cloud/azure", "--cloud", "cloud/aws", "--", "sh", "-c", both)
	for want, args := range map[string][]string{
		"both azure roles": {"--cloud", "cloud/azure", "--cloud", "cloud/other"},
		"hexr_llm":         {"--cloud", "openai"},
	} {
		s.says(agent, exitUsage, want, append(append([]string{"run"}, args...), "--", "true")...)
	}
	s.run(tenant+"/other", exitNotFound, "run", "--cloud", "cloud/azure", "--", "true") // the role is not this agent's
}
