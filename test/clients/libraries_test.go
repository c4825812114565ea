//go:build clients

package clients

import (
	"path/filepath"
	"strings"
	"testing"
)

// libraryCalls are programs that print "hello" if their call works.
var libraryCalls = []struct{ command, source, request string }{
	{command: "hexrd run --proxy -- python seek.py", source: `
from huggingface_hub import HfFileSystem
with HfFileSystem().open("acme/m/data") as file:
    file.seek(5)
    print(file.read(5).decode())`},

	{command: "hexrd run --proxy -- python encoded_dot.py", request: "gitlab.com/api/v4/projects/1/repository/files/main%2Epy", source: `
import os, gitlab, urllib.request
token = os.environ["GITLAB_TOKEN"]
print(gitlab.Gitlab(private_token=token).projects.get(1, lazy=True).files.get("main.py", "main").decode().decode())
# The requests library decodes %2E before it sends a URL, and urllib does not.
url = "https://gitlab.com/api/v4/projects/1/repository/files/main%2Epy"
urllib.request.urlopen(urllib.request.Request(url, headers={"Private-Token": token}))`},

	{command: "hexrd run --proxy -- python payments.py", request: "api.stripe.com/v2/core/events", source: `
import io, os, stripe
stripe.ca_bundle_path = os.environ["SSL_CERT_FILE"]
client = stripe.StripeClient(os.environ["STRIPE_SECRET_KEY"])
client.v2.core.events.list()
print(client.v1.files.create({"file": io.BytesIO(b"x"), "purpose": "dispute_evidence"}).id)`},

	{command: "GOOGLE_API_KEY=for-maps hexrd run -- python two_keys.py", source: `
import os
from google import genai
assert os.environ["GOOGLE_API_KEY"] == "for-maps"
with genai.Client() as client:
    print(client.models.generate_content(model="m", contents="hi").text)`},

	{command: "GOOGLE_API_KEY=for-maps hexrd run -- node two_keys.js", source: `
import { GoogleGenAI } from "@google/genai";
console.log((await new GoogleGenAI({}).models.generateContent({ model: "m", contents: "hi" })).text);`},

	{command: "hexrd run --proxy -- python live.py", source: `
import asyncio
from google import genai
async def main(client):
    async with client.aio.live.connect(model="m") as session:
        async for message in session.receive():
            print(message.text)
asyncio.run(main(genai.Client()))`},

	{command: "hexrd run -- node live.js", source: `
import { GoogleGenAI } from "@google/genai";
const { promise: text, resolve } = Promise.withResolvers();
const session = await new GoogleGenAI({}).live.connect({ model: "m", callbacks: { onmessage: (m) => m.text && resolve(m.text) } });
console.log(await text);
session.close();`},

	{command: "hexrd run --proxy -- node upload.js", source: `
import { GoogleGenAI } from "@google/genai";
delete process.env.GOOGLE_GEMINI_BASE_URL;
console.log((await new GoogleGenAI({}).files.upload({ file: new Blob(["x"], { type: "text/plain" }) })).name);`},

	{command: "hexrd run --proxy -- python batch.py", source: `
import anthropic
with anthropic.Anthropic() as client:
    for result in client.messages.batches.results("b"):
        print(result.custom_id)`},

	{command: "hexrd run --proxy -- python traces.py", request: "api.openai.com/v1/traces/ingest", source: `
from agents import trace
with trace("hello") as current:
    print(current.name)`},

	{command: "hexrd run --proxy -- python search.py", source: `
from tavily import TavilyClient
print(TavilyClient().search("hi")["answer"])`},

	{command: "hexrd run --proxy -- node openrouter.js", source: `
import OpenAI from "openai";
const client = new OpenAI({ baseURL: "https://openrouter.ai/api/v1", apiKey: process.env.OPENROUTER_API_KEY });
console.log((await client.chat.completions.create({ model: "m", messages: [] })).choices[0].message.content);`},
}

func (p *project) testLibraries(t *testing.T) {
	for _, c := range libraryCalls {
		file := c.command[strings.LastIndex(c.command, " ")+1:]
		t.Run(file, func(t *testing.T) {
			write(t, filepath.Join(p.dir, file), c.source)
			p.prints(t, c.command, "hello")
			if _, seen := p.services.seen.Load(c.request); c.request != "" && !seen {
				t.Errorf("no request for %s", c.request)
			}
		})
	}
}
