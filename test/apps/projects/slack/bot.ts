// Socket Mode has two tokens for one service, and gets its events through a WebSocket. tsx adds its own loaders to Node.
import 'dotenv/config';
import { writeFile } from 'node:fs/promises';
import Anthropic from '@anthropic-ai/sdk';
import { App } from '@slack/bolt';

const app = new App({ token: process.env.SLACK_BOT_TOKEN, appToken: process.env.SLACK_APP_TOKEN, socketMode: true });
const claude = new Anthropic();

app.event('app_mention', async ({ event, say }) => {
  const reply = await claude.messages.create({ model: 'claude-haiku-4-5', max_tokens: 100, messages: [{ role: 'user', content: event.text }] });
  const text = reply.content.map((block) => (block.type === 'text' ? block.text : '')).join('');
  await say(text);
  await writeFile('sent.txt', text);
});

await app.start();
