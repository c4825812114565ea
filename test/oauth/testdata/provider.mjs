// An OAuth server that rotates refresh tokens, and revokes a grant if one is reused. It prints its port.
// The test terminates TLS in front of it. Any login and password are accepted.
import { createRequire } from "node:module";

const { default: Provider } = await import(createRequire(`${process.env.HEXRD_OAUTH}/`).resolve("oidc-provider"));

const client = (client_id, more) => ({
  client_id,
  client_secret: process.env.CLIENT_SECRET,
  application_type: "native",
  redirect_uris: ["http://127.0.0.1/callback"],
  grant_types: ["authorization_code", "refresh_token", "client_credentials"],
  ...more,
});

const provider = new Provider("https://id.acme.test", {
  clients: [
    client("basic"),
    client("post", { token_endpoint_auth_method: "client_secret_post" }),
    client("people", { token_endpoint_auth_method: "none", client_secret: undefined, grant_types: ["authorization_code", "refresh_token"] }),
  ],
  claims: { openid: ["sub"], email: ["email", "email_verified"] },
  findAccount: (_, sub) => ({ accountId: sub, claims: () => ({ sub, email: `${sub}@acme.test`, email_verified: true }) }),
  ttl: { IdToken: 60 },
  scopes: ["openid", "offline_access", "read", "write"],
  features: {
    claimsParameter: { enabled: true },
    clientCredentials: { enabled: true },
    introspection: { enabled: true, allowedPolicy: () => true },
    registration: { enabled: true },
    revocation: { enabled: true },
    resourceIndicators: { getResourceServerInfo: (_, audience) => ({ audience, scope: "read write" }) },
  },
  issueRefreshToken: () => true,
  expiresWithSession: () => false,
  rotateRefreshToken: true,
});
provider.proxy = true;

const server = provider.listen(0, "127.0.0.1", () => console.log(`port ${server.address().port}`));
