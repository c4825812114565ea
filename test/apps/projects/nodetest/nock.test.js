import assert from 'node:assert/strict';
import { once } from 'node:events';
import https from 'node:https';
import { test } from 'node:test';
import nock from 'nock';
import { ask, search } from './tides.js';

test('nock answers fetch', async () => {
  nock('https://api.openai.com').post('/v1/chat/completions').reply(200, { choices: [{ message: { content: 'mocked' } }] });
  assert.equal(await ask('nock'), 'mocked');
});

test('nock answers axios', async () => {
  nock('https://google.serper.dev').post('/search').reply(200, { organic: [{ title: 'mocked' }] });
  assert.equal(await search('nock'), 'mocked');
});

test('nock answers a client with its own agent', async () => {
  nock('https://google.serper.dev').get('/account').reply(204);
  const options = { agent: new https.Agent(), headers: { 'X-API-KEY': process.env.SERPER_API_KEY } };
  const [reply] = await once(https.get('https://google.serper.dev/account', options), 'response');
  assert.equal(reply.resume().statusCode, 204);
});
