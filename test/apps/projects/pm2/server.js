// pm2's daemon outlives `npm start`, and forks this server as a cluster.
require('dotenv').config();
const axios = require('axios');
const express = require('express');
const OpenAI = require('openai');

const app = express();
const openai = new OpenAI();

app.get('/ask', async (_, response) => {
  const headers = { 'X-API-KEY': process.env.SERPER_API_KEY };
  const [hit] = (await axios.post('https://google.serper.dev/search', { q: 'tides' }, { headers })).data.organic;
  const page = await axios.get(hit.link);
  const reply = await openai.chat.completions.create({ model: 'gpt-5', messages: [{ role: 'user', content: `${hit.title} ${page.data}` }] });
  response.send(reply.choices[0].message.content);
});

app.listen(process.env.PORT, () => process.send('ready'));
