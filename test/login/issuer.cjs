// An OIDC issuer for the CI kinds. It also plays GitHub's token service and api.openai.com.
// Usage: node issuer.cjs PORT, in a directory with tls.key and tls.pem.
const { readFileSync } = require("node:fs");
const { createServer } = require("node:https");
const { OAuth2Issuer, OAuth2Service } = require("oauth2-mock-server");

const port = Number(process.argv[2]);
const issuer = new OAuth2Issuer();
issuer.url = `https://127.0.0.1:${port}`;
const service = new OAuth2Service(issuer);
let key = issuer.keys.generate("RS256");

createServer({ key: readFileSync("tls.key"), cert: readFileSync("tls.pem") }, async (request, response) => {
  const { pathname, searchParams: query } = new URL(request.url, issuer.url);
  const reply = (body) => response.setHeader("Content-Type", "application/json").end(JSON.stringify(body));
  if (pathname === "/rotate") key = issuer.keys.generate("ES256");
  const { kid } = await key;
  if (pathname === "/rotate") return reply({ kid });
  if (pathname === "/job" && request.headers.authorization === "Bearer job") {
    const claims = { ...JSON.parse(query.get("claims")), aud: query.get("audience") };
    const scopesOrTransform = (_, payload) => Object.assign(payload, claims);
    return reply({ value: await issuer.buildToken({ kid, expiresIn: 300, scopesOrTransform }) });
  }
  if (pathname === "/v1/chat/completions" && request.headers.authorization === "Bearer sk-real-1234567890") {
    return reply({ choices: [{ message: { role: "assistant", content: "brokered" } }] });
  }
  service.requestHandler(request, response);
}).listen(port, "127.0.0.1");
