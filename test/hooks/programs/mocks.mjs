// Usage: mocks.mjs PACKAGE [AXIOS]. Prints who answers each client while the package mocks its URL, mocks another, and has stopped.
import { once } from 'node:events';
import https from 'node:https';
import { text } from 'node:stream/consumers';

const { default: axios } = await import(process.argv[3] ?? 'axios');
const name = process.argv[2];
const origin = 'https://api.github.com';
const headers = { Authorization: `Bearer ${process.env.GITHUB_TOKEN}` };
const get = async (url, agent) => text((await once(https.get(url, { headers, agent }), 'response'))[0]);

const clients = {
  fetch: async (url) => (await fetch(url, { headers })).text(),
  https: get,
  agent: (url) => get(url, new https.Agent()),
  axios: async (url) => (await axios.get(url, { headers })).data,
  axiosAgent: async (url) => (await axios.get(url, { headers, httpsAgent: new https.Agent() })).data,
};

async function startNock() {
  const { default: nock } = await import(name);
  nock(origin, { allowUnmocked: true }).persist().get('/mocked').reply(200, 'mock');
  return () => nock.restore();
}

async function startMSW() {
  const { http } = await import(name);
  const { setupServer } = await import(`${name}/node`);
  const server = setupServer(http.get(`${origin}/mocked`, () => new Response('mock')));
  server.listen();
  return () => server.close();
}

async function callAll(path) {
  const answers = [];
  for (const call of Object.values(clients)) answers.push(await call(origin + path).catch((error) => error.code ?? error.name));
  console.log(...answers);
}

const stop = await (name.startsWith('nock') ? startNock() : startMSW());
await callAll('/mocked');
await callAll('/other');
stop();
await callAll('/mocked');
