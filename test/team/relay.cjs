// Relays TCP, and delays each direction. Usage: node relay.cjs HOST:PORT TO-HOST:PORT MILLISECONDS
const { connect, createServer } = require("node:net");

const [from, to] = process.argv.slice(2, 4).map((address) => ({ host: address.split(":")[0], port: Number(address.split(":")[1]) }));
const delay = Number(process.argv[4]);
const options = { noDelay: true, allowHalfOpen: true };

function pass(source, sink) {
  source.on("data", (data) => setTimeout(() => sink.write(data), delay));
  source.on("end", () => setTimeout(() => sink.end(), delay));
  source.on("error", () => sink.destroy());
}

createServer(options, (client) => {
  const server = connect({ ...to, ...options });
  pass(client, server);
  pass(server, client);
}).listen(from, () => console.log("listening"));
