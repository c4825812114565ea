package fsm_test

import (
	"testing"
	"time"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

func setClientSecret(secret string) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_SetClientSecret{SetClientSecret: &fsmpb.SetClientSecret{
		Path: "k", Scope: agentScope, Sealed: []byte(secret), Size: uint64(len(secret)),
	}}}
}

func TestClientSecretLivesAsLongAsItsGrant(t *testing.T) {
	used := func(b bench) *fsmpb.Secret { return b.One(mainID, use("k", "api.example", "/"), ok).GetSecret() }
	start := func() bench {
		b := grantCluster(t)
		b.One(operID, raise(2, 1), ok)
		b.Set("versions_kept", "1")
		b.One(mainID, setClientSecret("the agent's"), no)
		b.One(provID, setClientSecret("second"), ok)
		b.One(mainID, renewBegin(agentScope, 1), ok)
		b.One(provID, setClientSecret("third"), ok)
		b.One(brokerID, renewCommit(agentScope, 1, "renewed"), ok)
		if s := used(b); string(s.GetSealed()) != "sealed renewed" || string(s.GetClientSecret().GetSealed()) != "third" {
			t.Fatalf("a write was lost: %v", s)
		}
		b.One(mainID, get("k", "", 2), none)
		b.One(mainID, get("k", "", 3), brokered)
		return b
	}
	for name, a := range map[string]*fsmpb.Access{
		"a new grant": putAs(oauthGrant, nil), "an API key": putAs(other, bound("api.example", "")), "its destruction": destroy("k", agentScope, 3),
	} {
		b := start()
		if b.One(provID, a, ok); used(b).GetClientSecret() != nil {
			t.Errorf("it is still released after %s", name)
		}
		b.One(provID, putAs(other, bound("api.example", "")), ok)
		b.One(provID, rollback(3), none)
		b.One(provID, setClientSecret("fourth"), wrong)
	}
	b := start()
	b.Now += int64(time.Hour)
	b.One(nodeID, sweep(), ok)
	b.One(mainID, get("k", "", 3), none)
	b.One(provID, putAs(oauthGrant, nil), ok)
}
