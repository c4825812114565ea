// nock and msw match requests by the services' own URLs. A request that they miss goes to the service, with the real key.
import 'dotenv/config';
import axios from 'axios';
import OpenAI from 'openai';

export async function ask(content) {
  const reply = await new OpenAI().chat.completions.create({ model: 'gpt-5', messages: [{ role: 'user', content }] });
  return reply.choices[0].message.content;
}

export async function search(q) {
  const headers = { 'X-API-KEY': process.env.SERPER_API_KEY };
  return (await axios.post('https://google.serper.dev/search', { q }, { headers })).data.organic[0].title;
}
