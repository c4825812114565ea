import assert from 'node:assert/strict';
import { afterEach, test } from 'node:test';
import { http, HttpResponse } from 'msw';
import { setupServer } from 'msw/node';
import { ask, search } from './tides.js';

const server = setupServer();
server.listen();
afterEach(() => server.resetHandlers());

test('msw answers fetch', async () => {
  server.use(http.post('https://api.openai.com/v1/chat/completions', () => HttpResponse.json({ choices: [{ message: { content: 'mocked' } }] })));
  assert.equal(await ask('msw'), 'mocked');
});

test('msw answers axios', async () => {
  server.use(http.post('https://google.serper.dev/search', () => HttpResponse.json({ organic: [{ title: 'mocked' }] })));
  assert.equal(await search('msw'), 'mocked');
});

test('msw lets other requests reach the services', async () => {
  assert.equal(await ask(await search('tides')), 'OpenAI knows: fact-serper');
});
