package fsm

import (
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// usage is a number of listed records and the bytes of their kept versions, or a change to both. Agents and tenants have quotas on
// it.
type usage struct{ secrets, bytes int64 }

func (x *access) usageKeys(s Scope) (agent, tenant []byte) {
	tenant = x.t.Opaque("usage", s.TrustDomain, s.Tenant)
	if s.Agent != "" {
		agent = x.t.Opaque("usage", s.TrustDomain, s.Tenant, s.Agent)
	}
	return agent, tenant
}

// charge adds to the counts, or takes from them.
func (x *access) charge(s Scope, by usage) {
	agent, tenant := x.usageKeys(s)
	for _, key := range [][]byte{agent, tenant} {
		if key == nil {
			continue
		}
		var u fsmpb.Usage
		x.t.Get(TableUsage, key, &u)
		u.Secrets = add(u.GetSecrets(), by.secrets)
		u.Bytes = add(u.GetBytes(), by.bytes)
		x.t.Set(TableUsage, key, &u)
	}
}

func add(n uint64, d int64) uint64 {
	if d < 0 && n < uint64(-d) {
		return 0
	}
	return n + uint64(d)
}

// withinQuota reports whether the scope's agent and tenant may hold that much more. The agent's quota doesn't bind provisioners: otherwise an
// agent could fill it, and keep them from replacing its key.
func (x *access) withinQuota(s Scope, secrets, bytes uint64) bool {
	agent, tenant := x.usageKeys(s)
	fits := func(key []byte, maxSecrets, maxBytes uint64) bool {
		var u fsmpb.Usage
		x.t.Get(TableUsage, key, &u)
		return (secrets == 0 || u.GetSecrets()+secrets <= maxSecrets) && u.GetBytes()+bytes <= maxBytes
	}
	if agent != nil && !x.provisions() && !fits(agent, x.st.Settings.GetAgentSecretsMax(), x.st.Settings.GetAgentBytesMax()) {
		return false
	}
	return fits(tenant, x.st.Settings.GetTenantSecretsMax(), x.st.Settings.GetTenantBytesMax())
}
