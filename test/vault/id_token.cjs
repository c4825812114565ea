// Writes ./token, shaped like a projected token of the service account acme/bot, and its issuer's ./jwks.json.
const { generateKeyPairSync, sign } = require("node:crypto");
const { writeFileSync } = require("node:fs");

const { publicKey, privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
const header = { alg: "RS256", kid: "test" };
const now = Math.floor(Date.now() / 1000);
const claims = {
  iss: "https://kubernetes.example",
  aud: ["hexrd://test.example"],
  sub: "system:serviceaccount:acme:bot",
  iat: now,
  exp: now + 3600,
  "kubernetes.io": { namespace: "acme", serviceaccount: { name: "bot" } },
};
const signed = [header, claims].map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".");
writeFileSync("token", `${signed}.${sign("sha256", Buffer.from(signed), privateKey).toString("base64url")}`);
writeFileSync("jwks.json", JSON.stringify({ keys: [{ ...publicKey.export({ format: "jwk" }), ...header, use: "sig" }] }));
