// The company's OIDC provider, at which Ann is signed in, a second issuer, and the services that each accept only their key.
const { readFileSync } = require("node:fs");
const { createServer } = require("node:https");
const { OAuth2Issuer, OAuth2Service } = require("oauth2-mock-server");

const api = (key) => (request, response) => {
  response.statusCode = request.headers.authorization === `Bearer ${key}` ? 200 : 401;
  response.setHeader("Content-Type", "application/json").flushHeaders();
  setTimeout(() => response.end('{"choices": [{"message": {"content": "brokered"}}]}'), request.url === "/v1/slow" ? 10000 : 0);
};
const hosts = {
  "api.openai.com": api(process.env.OPENAI_API_KEY),
  "api.github.com": api(process.env.GITHUB_TOKEN),
  "api.stripe.com": api(process.env.STRIPE_API_KEY),
  "api.tavily.com": api(process.env.TAVILY_API_KEY),
  "billing.acme.com": api(process.env.BILLING_API_KEY),
};
for (const host of ["login.acme.com", "k8s.acme.com"]) {
  const issuer = new OAuth2Issuer();
  issuer.url = `https://${host}`;
  issuer.keys.generate("ES256");
  const service = new OAuth2Service(issuer);
  service.on("beforeTokenSigning", (token) => Object.assign(token.payload, { email: "ann@acme.com", email_verified: true }));
  hosts[host] = service.requestHandler;
}
const tls = { key: readFileSync("tls.key"), cert: readFileSync("tls.pem") };
createServer(tls, (request, response) => hosts[request.headers.host](request, response)).listen(443);
