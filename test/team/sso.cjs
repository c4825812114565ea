// Terminates TLS in front of the OpenID provider.
// Usage: node sso.cjs PROVIDER-PORT, in a directory with tls.key and tls.pem.
const { readFileSync } = require("node:fs");
const { request } = require("node:http");
const { createServer } = require("node:https");

createServer({ key: readFileSync("tls.key"), cert: readFileSync("tls.pem") }, (from, to) => {
  const headers = { ...from.headers, "x-forwarded-proto": "https" };
  const target = { host: "127.0.0.1", port: Number(process.argv[2]), method: from.method, path: from.url, headers };
  from.pipe(request(target, (answer) => answer.pipe(to.writeHead(answer.statusCode, answer.rawHeaders))));
}).listen(443, "127.0.0.1", () => console.log("listening"));
