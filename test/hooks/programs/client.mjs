// Calls the service with the client that its argument names. All but the fetch of Node 24 and later ignore HTTPS_PROXY.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import https from 'node:https';
import { text } from 'node:stream/consumers';

const url = `https://${process.env.SERVICE ?? 'api.github.com'}/user`;
const headers = { Authorization: `Bearer ${process.env.ACME_KEY ?? process.env.GITHUB_TOKEN}` };
const get = async (options) => text((await once(https.get(url, { headers, ...options }), 'response'))[0]);

const clients = {
  fetch: async () => (await fetch(url, { headers })).text(),
  agent: () => get({ agent: new https.Agent({ keepAlive: true, ca: readFileSync('pinned.pem') }) }),
  async undici() {
    const { Agent, request } = await import('undici');
    const body = 'x'.repeat(4 << 20);
    const options = { method: 'POST', headers, body, dispatcher: new Agent({ allowH2: true }) };
    await (await request(url, options)).body.text();
    return (await (await request(url, options)).body.text()).slice(body.length);
  },
  async ws() {
    const { WebSocket } = await import('ws');
    const socket = new WebSocket(url, { headers });
    const [message] = await once(socket, 'message');
    socket.terminate();
    return String(message);
  },
  async aborts() {
    const agent = new https.Agent();
    const stages = [
      (request) => request.destroy(),
      (request) => request.on('socket', (socket) => socket.on('connect', () => request.destroy())),
      (request) => request.on('socket', (socket) => socket.on('secureConnect', () => request.destroy())),
      (request) => request.on('finish', () => request.destroy()),
      (request) => request.on('response', (response) => response.once('data', () => request.destroy())),
      (request) => request.setHeader('Content-Length', 2 << 20).setTimeout(50, () => request.destroy()),
    ];
    for (const abort of stages) {
      const request = https.request(url, { method: 'POST', headers, agent }).on('error', () => {});
      abort(request);
      await new Promise((resolve) => request.on('close', resolve).end('x'.repeat(1 << 20)));
    }
    return get({ agent });
  },
  lookup: () => get({ lookup: (host, options, done) => done(new Error('blocked')) }).catch(String),
  filter: async () => get({ agent: (await import('ssrf-req-filter')).default(url) }).catch(String),
};

console.log(await clients[process.argv[2]]());
