package sourcecode

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/presets"
)

func TestBypasses(t *testing.T) {
	hidden := keysFor("OPENAI_API_KEY", "ANTHROPIC_API_KEY", "GEMINI_API_KEY", "STRIPE_API_KEY", "HF_TOKEN", "TOGETHER_API_KEY")
	for _, c := range []struct {
		file, source string
		proxy        bool
		want         string
	}{
		{"a.py", "client.messages.batches.results(id)", false, "batch results"},
		{"a.py", "client.messages.batches.results(id)", true, ""},
		{"a.py", "from agents import (\n  Agent,\n  Runner)", false, "traces"},
		{"a.py", "from agents import researcher", false, ""},
		{"a.py", "client.aio.live.connect()", false, "Gemini Live"},
		{"a.py", "import os, stripe\r\n", true, "ca_bundle_path"},
		{"a.py", "import stripe\nstripe.ca_bundle_path = ca", true, ""},
		{"a.ts", `import stripe from "stripe"`, true, "createFetchHttpClient"},
		{"a.ts", `import stripe from "stripe"; stripe.createFetchHttpClient()`, true, ""},
		{"a.py", "InferenceClient()", true, "--lead"},
		{"a.py", "HF_TOKEN; aiohttp.ClientSession(); aiohttp.ClientSession(trust_env=True)", true, "trust_env=True)`. Otherwise it can send only placeholders for HF_TOKEN"},
		{"a.py", "HF_TOKEN; aiohttp.ClientSession(timeout=f(), trust_env=True)", true, ""},
		{"a.py", "aiohttp.ClientSession().get(page)", true, ""},
		{"a.py", "from aiohttp import ClientSession\ns = ClientSession(settings.hf_token)", true, "aiohttp"},
		{"a.py", "import aiohttp\nfrom mcp import ClientSession\ns = ClientSession(HF_TOKEN)", true, ""},
		{"a.py", `http.client.HTTPSConnection("api.openai.com")`, false, "urllib.request. Also pass --proxy"},
		{"a.py", "HF_TOKEN; urllib3.PoolManager()", true, "use requests"},
		{"a.ts", "HF_TOKEN; new https.Agent({keepAlive: true})", true, "proxyEnv"},
		{"a.py", `OpenAI(api_key=env["OPENAI_API_KEY"], base_url="https://llm.example/v1")`, true, "OPENAI_API_KEY to llm.example"},
		{"a.py", `OpenAI(api_key=env["OPENAI_API_KEY"], base_url="https://api.openai.com/v1")`, true, ""},
		{"a.py", "import together", true, ""},
		{"a.py", "from googleapiclient.discovery import build", true, "pysocks"},
		{"a.ts", `import { google } from "@ai-sdk/google"`, false, "@ai-sdk/google"},
		{"a.ts", `import { groq } from "@ai-sdk/groq"`, false, ""},
		{"a.ts", "import '@google/genai'\nai.files.upload({})", true, "uploads"},
	} {
		file := filepath.Join(t.TempDir(), c.file)
		if err := os.WriteFile(file, []byte(c.source), 0o600); err != nil {
			t.Fatal(err)
		}
		got := strings.Join(Bypasses(t.Context(), []string{"interpreter", file}, hidden, c.proxy), "\n")
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%q with proxy=%t: got %q, want %q", c.source, c.proxy, got, c.want)
		}
	}
}

func TestFetchIgnoresProxy(t *testing.T) {
	for version, want := range map[string]bool{"v20.20.2": true, "v22.20.0": true, "v22.21.0": false, "v23.11.0": true, "v24.0.0": false, "": false} {
		if fetchIgnoresProxy(version) != want {
			t.Errorf("Node %q: want %t", version, want)
		}
	}
}

func TestHTTPSIgnoresProxy(t *testing.T) {
	for version, want := range map[string]bool{"v20.20.2": true, "v22.21.0": false, "v24.4.1": true, "v24.5.0": false, "v24.16.0": false} {
		if httpsIgnoresProxy(version) != want {
			t.Errorf("Node %q: want %t", version, want)
		}
	}
}

func TestBypassesInImportedFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("PATH", "") // so that the machine's Node gets no advice
	for file, source := range map[string]string{
		"main.py": "import pay", "pay.py": "import stripe",
		"package.json": `{"scripts": {"start": "tsx main.ts"}}`, "main.ts": `import "./pay.js"`, "pay.ts": `import "./main"; require("stripe")`,
		"bot.js": `import "@acme/bot"`, "node_modules/@acme/bot/package.json": `{"peerDependencies": {"undici": "*"}}`,
		"node_modules/undici/package.json": `{"version": "8.1.0"}`,
	} {
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(source), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	for command, want := range map[string]string{"python main.py": "Python", "npm start": "Node", "interpreter bot.js": "undici 8"} {
		if got := Bypasses(t.Context(), strings.Fields(command), keysFor("STRIPE_API_KEY"), true); len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("%s: got %q, want advice for %s", command, got, want)
		}
	}
}

func keysFor(variables ...string) (hidden []*hexrv1.SecretInfo) {
	for _, name := range variables {
		service, _ := presets.Of(name)
		hidden = append(hidden, &hexrv1.SecretInfo{Path: name, Binding: service.Binding()})
	}
	return hidden
}

func TestTheSandboxIsSuggestedOnlyWhereItHelps(t *testing.T) {
	for name, source := range map[string]string{"helped.js": `require("stripe")`, "pinned.py": "import stripe\n"} {
		command, keys := []string{"interpreter", filepath.Join(t.TempDir(), name)}, keysFor("STRIPE_API_KEY")
		if err := os.WriteFile(command[1], []byte(source), 0o600); err != nil {
			t.Fatal(err)
		}
		outside, inside := strings.Join(Bypasses(t.Context(), command, keys, true), ""), SandboxedBypasses(command, keys)
		if helps := name == "helped.js"; strings.Contains(outside, "--sandbox") != helps || (len(inside) == 0) != helps {
			t.Errorf("%s: %q outside, %q inside", name, outside, inside)
		}
	}
}
