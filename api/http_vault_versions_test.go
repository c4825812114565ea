package api_test

import (
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

func vaultDeletes(t *testing.T, c *testcluster.Cluster) {
	native, bot := vaultCallerOf(t, c, "/agent/deletes/bot/main"), vaultLogin(t, c, "/agent/deletes/bot/main")
	for _, value := range []string{"one", "two", "three"} {
		bot.want(`POST secret/data/k {"data":{"value":"`+value+`"}}`, 200, "")
	}
	native.want("GET secrets/k", 200, "three") // the store now has it in its cache
	bot.want("DELETE secret/data/k", 204, "")
	bot.want("GET secret/data/k", 404, `"deletion_time":"20`)
	bot.want("GET secret/data/k?version=2", 200, "two")
	bot.want(`PATCH secret/data/k {"data":{"a":1}}`, 404, `"version":3`)
	bot.want("LIST secret/metadata", 200, `["k"]`)
	native.want("GET secrets/k", 404, "vault kv undelete")
	native.want(`POST secrets:batchGet {"paths":["k"]}`, 200, "vault kv undelete")
	native.want("POST secrets/k:undelete", 409, "vault kv undelete")
	native.want("GET secrets?include_deleted=true", 200, `"version_deleted":true`)
	native.want("GET secrets", 200, `"secrets":[]`)

	bot.want(`POST secret/data/k {"data":{"value":"four"},"options":{"cas":0}}`, 400, `current version"]`)
	bot.want(`POST secret/data/k {"data":{"value":"four"},"options":{"cas":3}}`, 200, `"version":4`)
	bot.want(`POST secret/delete/k {"versions":[1,2,9]}`, 204, "")
	bot.want("GET secret/data/k?version=1", 404, `"version":1`)
	bot.want(`POST secret/destroy/k {"versions":[1]}`, 204, "")
	bot.want(`POST secret/undelete/k {"versions":[1,3,9]}`, 204, "")
	bot.want("GET secret/data/k?version=1", 404, `"destroyed":true`)
	bot.want("GET secret/data/k?version=2", 404, `"destroyed":false`)
	bot.want("GET secret/data/k?version=3", 200, "three")
	bot.want("GET secret/data/k", 200, "four")
}

func vaultAfterNativeDelete(t *testing.T, c *testcluster.Cluster) {
	native, bot := vaultCallerOf(t, c, "/agent/native/bot/main"), vaultLogin(t, c, "/agent/native/bot/main")
	bot.want(`POST secret/data/k {"data":{"value":"one"}}`, 200, "")
	bot.want(`POST secret/data/k {"data":{"value":"two"}}`, 200, "")
	bot.want("DELETE secret/data/k", 204, "")
	native.want("DELETE secrets/k", 200, "")
	bot.want(`POST secret/undelete/k {"versions":[9]}`, 204, "")
	bot.want("GET secret/data/k?version=1", 404, `"deletion_time":"20`)
	bot.want(`POST secret/undelete/k {"versions":[2]}`, 204, "")
	bot.want("GET secret/data/k?version=1", 200, "one")
	bot.want("GET secret/data/k", 200, "two")

	native.want("DELETE secrets/k", 200, "")
	bot.want(`POST secret/data/k {"data":{},"options":{"cas":2}}`, 400, "undelete first")
	bot.want(`POST secret/data/k {"data":{},"options":{"cas":0}}`, 200, "")
	bot.want(`POST secret/undelete/k {"versions":[2]}`, 400, "cannot be restored")
}
