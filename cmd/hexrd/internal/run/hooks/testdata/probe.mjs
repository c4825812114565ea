// Connects in the ways that its arguments name, and prints who answered each. runtimes_test.go provides the servers.
import { exec } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import http from 'node:http';
import http2 from 'node:http2';
import https, { get } from 'node:https';
import { connect, createSecureContext } from 'node:tls';
import { promisify } from 'node:util';

const [port, otherPort] = process.env.PORTS.split(' ');
const pem = readFileSync(process.env.PEM);
const headers = { Host: `example.com:${port}`, 'Hexr-Challenge': '1' };
const defaults = { host: 'localhost', family: 4, port, servername: 'example.com', ca: pem, headers };
const permission = ['--permission', '--experimental-permission'].find((flag) => process.allowedNodeEnvironmentFlags.has(flag)) ?? '';
const refuse = (host, options, done) => done(new Error('guarded'));
const allow = (host, { all }, done) => (all ? done(null, [{ address: '127.0.0.1', family: 4 }]) : done(null, '127.0.0.1', 4));

async function raw(socket) {
  socket.write(`GET / HTTP/1.1\r\nHost: ${headers.Host}\r\nHexr-Challenge: 1\r\n\r\n`);
  const [reply] = await once(socket, 'data');
  socket.destroy();
  return String(reply).slice(9, 12);
}

async function request(options, send = get) {
  const [response] = await once(send({ ...defaults, ...options }), 'response');
  await once(response.resume(), 'end');
  return response.statusCode;
}

async function overHTTP2() {
  const session = http2.connect(`https://${headers.Host}`, defaults).on('error', () => {}); // the request fails too
  const [response] = await once(session.request({ 'hexr-challenge': '1' }), 'response');
  session.destroy();
  return response[':status'];
}

// Starts a child with two preloaded files in one flag, as Next.js 15 does under Yarn's Plug'n'Play.
async function joined(...files) {
  const env = { ...process.env, NODE_OPTIONS: `--require=${JSON.stringify(files.join(' '))} --no-warnings` };
  const { stdout } = await promisify(exec)(`"${process.execPath}" "$PROBE" plain`, { env });
  return { 'ran\nfront\n': 401 }[stdout];
}

const hook = `${process.env.HEXR_HOOKS_DIR}/hexrd-hook.cjs`;
const plain = (options) => raw(connect({ ...defaults, ...options }));
const ways = {
  plain,
  positional: () => raw(connect(port, '127.0.0.1', { servername: 'example.com', ca: [pem] })),
  asynchronous: () => request({ agent: new https.Agent({ keepAlive: true }) }), // its idle connection must let Node exit
  stray: () => request({ port: otherPort, path: '/?k=hexr%7EA', headers: { Host: 'gateway.test', 'X-Key': 'hexr~A' } }),
  stray_asynchronous: () => request({ port: otherPort, auth: 'u:hexr~keys~b', headers: { Host: 'gateway.test:8443' } }),
  other_port: () => plain({ port: otherPort }),
  other_host: () => plain({ servername: 'other.example.com' }),
  certificate: () => plain({ cert: pem, key: pem }),
  context: () => plain({ secureContext: createSecureContext({ ca: pem, cert: pem, key: pem }) }),
  only_http2: overHTTP2,
  not_http: () => plain({ ALPNProtocols: ['imap'] }),
  default_cas: () => plain({ ca: undefined }),
  permission: async () => (await promisify(exec)(`"${process.execPath}" ${permission} --no-warnings -p 200`)).stdout.trim(), // as npm runs a script
  joined_first: () => joined(hook, './.pnp.cjs'),
  joined_last: () => joined('./.pnp.cjs', hook),
  untrusted: () => plain({ ca: [] }),
  guard_allows: () => request({ lookup: allow }),
  guard_bound: () => request({ lookup: refuse }),
  guard_other: () => request({ lookup: refuse, port: otherPort }),
  guard_http: () => request({ lookup: refuse, port: otherPort }, http.get),
  guard_event: () => raw(connect(defaults).on('lookup', function () { this.destroy(new Error('guarded')); })),
};

for (const way of process.argv.slice(2)) {
  try {
    console.log({ 401: 'front', 200: 'service' }[await ways[way]()]);
  } catch (error) {
    console.log(/certificate/.test(error.message) ? 'unverified' : error.message);
  }
}
