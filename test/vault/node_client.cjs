// Logs in with node-vault and the ID token in ./token, and uses the KV routes.
const assert = require("node:assert/strict");
const { readFileSync } = require("node:fs");
const vault = require("node-vault")();

(async () => {
  await vault.kubernetesLogin({ role: "any", jwt: readFileSync("token", "utf8") });
  assert.deepEqual((await vault.tokenLookupSelf()).data.policies, ["agent"]);
  assert.equal((await vault.health()).sealed, false);
  await vault.write("secret/data/node/k", { data: { a: 1 } });
  await vault.update("secret/data/node/k", { data: { b: 2 } });
  assert.deepEqual((await vault.read("secret/data/node/k")).data.data, { a: 1, b: 2 });
  assert.deepEqual((await vault.list("secret/metadata/node")).data.keys, ["k"]);
  await vault.delete("secret/data/node/k");
  await assert.rejects(vault.read("secret/data/node/k"), (error) => error.response.statusCode === 404);
  console.log("done");
})();
