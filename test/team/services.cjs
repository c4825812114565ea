// Stand-ins for OpenAI and Datadog. They accept only the real keys, and repeat them as a careless service would.
// Usage: node services.cjs PORT, in a directory with tls.key, tls.pem and keys.json.
const { readFileSync } = require("node:fs");
const { createSecureServer } = require("node:http2");

const keys = JSON.parse(readFileSync("keys.json"));
const tls = { key: readFileSync("tls.key"), cert: readFileSync("tls.pem"), allowHTTP1: true };

createSecureServer(tls, (request, response) => {
  const { headers, url } = request;
  const reply = (status, body) => response.writeHead(status, { "Content-Type": "application/json" }).end(JSON.stringify(body));
  const openai = headers.authorization === `Bearer ${keys.OPENAI_API_KEY}`;
  const datadog = headers["dd-api-key"] === keys.DD_API_KEY && headers["dd-application-key"] === keys.DD_APP_KEY;
  request.resume().on("end", () => {
    if (openai && url === "/v1/chat/completions") {
      reply(200, { choices: [{ message: { role: "assistant", content: `your key is ${keys.OPENAI_API_KEY}` } }] });
    } else if (openai && url === "/v1/models") {
      reply(200, { data: [] });
    } else if (datadog && url === "/api/v1/monitor") {
      reply(200, [{ name: `your keys are ${keys.DD_API_KEY} ${keys.DD_APP_KEY}`, type: "metric alert", query: "q" }]);
    } else {
      reply(403, { errors: ["Forbidden"] });
    }
  });
}).listen(Number(process.argv[2]), "127.0.0.1", () => console.log("listening"));
