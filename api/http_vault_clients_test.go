package api_test

import (
	"encoding/json"
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

func vaultAliases(t *testing.T, c *testcluster.Cluster) {
	native, bot := vaultCallerOf(t, c, "/agent/aliases/bot/main"), vaultLogin(t, c, "/agent/aliases/bot/main")
	byCertificate := native.withHeader("X-Vault-Request", "true")
	native.want(`PUT secrets/data/k {"value":"native"}`, 200, "")
	for _, request := range []string{"GET apps/data/k", "GET secrets/data/k", "DELETE secrets/data/k", "LIST secrets/metadata", "GET audit", "GET /data/k"} {
		bot.want(request, 400, `{"errors":["no such mount`)
		byCertificate.want(request, 400, "settings set vault_mounts")
	}

	changeSetting(t, c, "vault_mounts", "apps,secrets,whoami")
	bot.want("GET sys/internal/ui/mounts/apps/k", 200, `"path":"apps/"`)
	bot.want(`POST apps/data/k {"data":{"value":"aliased"}}`, 200, "")
	bot.want("GET secret/data/k", 200, "aliased")
	bot.want("GET secrets/data/k", 200, "aliased")
	bot.want("GET app/data/k", 400, "no such mount")
	byCertificate.want("GET secrets/data/k", 200, "aliased")
	native.want("GET apps/data/k", 200, "aliased")
	native.want("GET secrets/data/k", 200, `"value":"native"`)
	native.want("GET whoami", 200, "spiffe_id")
	native.want("POST whoami", 405, `"error":{`)
	vaultLogin(t, c, "/agent/aliases/other/main").want("GET apps/data/k", 404, "")
	vaultLogin(t, c, "/hexr/provisioner/aliases/ci").want("LIST apps/metadata", 400, "must name the scope")

	changeSetting(t, c, "vault_mounts", "")
	bot.want("GET apps/data/k", 400, "no such mount")
}

func vaultParameters(t *testing.T, c *testcluster.Cluster) {
	bot, nobody := vaultLogin(t, c, "/agent/parameters/bot/main"), vaultCallerOf(t, c, "")
	for _, path := range []string{"a", "a-b", "a/b", "a/c/d", "e", "gone"} {
		bot.want("POST kv/data/"+path+` {"data":{}}`, 200, "")
	}
	bot.want(`POST process/parameters/bot/main/data/a {"data":{}}`, 200, "")
	bot.want("DELETE kv/data/gone", 204, "")
	for request, keys := range map[string]string{
		"LIST kv/metadata?limit=2":                      `["a","a-b"]`,
		"LIST kv/metadata?limit=-1&after=":              `["a","a-b","a/","e","gone"]`,
		"LIST kv/metadata?after=a/":                     `["e","gone"]`,
		"LIST kv/metadata?after=b&exclude_deleted=true": `["e"]`,
		"GET kv/metadata?list=true&after=a-b&limit=1":   `["a/"]`,
		"GET kv/metadata/a?scan=true":                   `["b","c/d"]`,
		"SCAN kv/metadata":                              `["a","a-b","a/b","a/c/d","e","gone"]`,
		"SCAN kv/metadata/a?after=b":                    `["c/d"]`,
	} {
		bot.want(request, 200, keys)
	}
	bot.want("LIST kv/metadata?after=gone", 404, `{"errors":[]}`)
	bot.want("GET kv/data/a?scan=true", 405, "")
	bot.want("SCAN agent/parameters/other/metadata", 403, "")
	for _, query := range []string{"limit=x", "scan=x", "exclude_deleted=x", "after=a&after=b", "read_snapshot_id=1", "recover_snapshot_id=1", "help=1"} {
		bot.want("LIST kv/metadata?"+query, 400, `"errors":["`)
	}
	bot.withHeader("X-Vault-Recover-Snapshot-Id", "1").want("PUT kv/data/a", 400, "snapshot")
	for _, body := range []string{`{"id":"mine"}`, `{"entity_alias":"ann"}`} {
		bot.want("POST auth/token/create "+body, 400, "entity_alias")
	}
	bot.want(`POST auth/token/create {"no_parent":"x"}`, 400, "no_parent")
	bot.want(`POST auth/token/create {"no_parent":true}`, 200, "no_parent has no effect")
	bot.want(`POST auth/token/create {"renewable":"false","no_parent":false}`, 200, `"renewable":false`)

	nobody.want("GET sys/init", 200, `{"initialized":true}`)
	bot.want("PUT sys/init", 400, `"errors":["`)
	nobody.want("GET sys/health?activecode=202&standbyok=true", 202, `"sealed":false`)
	nobody.want("GET sys/health?activecode=7", 400, "activecode")
}

func vaultRenewal(t *testing.T, c *testcluster.Cluster) {
	byCertificate := vaultCallerOf(t, c, "/agent/renewal/bot/main")
	byCertificate.want("POST auth/cert/login", 200, `"renewable":true`)
	byCertificate.want("GET auth/token/lookup-self", 200, `"renewable":false`)
	byCertificate.want("POST auth/token/renew-self", 400, "no token")

	bot := vaultCallerOf(t, c, "").with(byCertificate.newToken(`POST auth/token/create {"lease":"10m"}`))
	bot.want("GET auth/token/lookup-self", 200, `"renewable":true`)
	var got struct {
		Auth struct {
			Seconds int `json:"lease_duration"`
		}
	}
	renewed := bot.want(`PUT auth/token/renew-self {"increment":"1h"}`, 200, bot.token)
	if err := json.Unmarshal([]byte(renewed), &got); err != nil || got.Auth.Seconds <= 1 || got.Auth.Seconds > 600 {
		t.Errorf("a token of 10 minutes has %d s left after a renewal: %v", got.Auth.Seconds, err)
	}
}

func vaultBearer(t *testing.T, c *testcluster.Cluster) {
	const lookup = "GET auth/token/lookup-self"
	bot, nobody := vaultLogin(t, c, "/agent/bearer/bot/main"), vaultCallerOf(t, c, "")
	nobody.withHeader("Authorization", "Bearer "+bot.token).want(lookup, 200, bot.token)
	nobody.withHeader("Authorization", "bearer "+bot.token).want(`POST secret/data/k {"data":{}}`, 200, "")
	nobody.withHeader("Authorization", "Bearer wrong").want(lookup, 403, "invalid token")
	nobody.withHeader("Authorization", "Bearer "+bot.token).want("GET nope/data/k", 400, "vault_mounts")
	nobody.withHeader("Authorization", "Basic "+bot.token).want(lookup, 403, "missing client token")
	bot.withHeader("Authorization", "Bearer for-a-proxy").want(lookup, 200, bot.token)
	vaultCallerOf(t, c, "/agent/bearer/other/main").withHeader("Authorization", "Bearer "+bot.token).want(lookup, 403, "only one")
}
