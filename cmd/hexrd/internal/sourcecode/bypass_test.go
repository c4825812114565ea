package sourcecode

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestBypasses(t *testing.T) {
	vars := map[string]string{
		"OPENAI_API_KEY": "hexr~a", "ANTHROPIC_API_KEY": "hexr~b", "GEMINI_API_KEY": "hexr~c", "STRIPE_API_KEY": "hexr~d", "GROQ_API_KEY": "readable",
	}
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
		{"a.ts", `import stripe from "stripe"`, true, ""},
		{"a.ts", `import { google } from "@ai-sdk/google"`, false, "@ai-sdk/google"},
		{"a.ts", `import { groq } from "@ai-sdk/groq"`, false, ""},
		{"a.ts", "import '@google/genai'\nai.files.upload({})", true, "uploads"},
	} {
		file := filepath.Join(t.TempDir(), c.file)
		if err := os.WriteFile(file, []byte(c.source), 0o600); err != nil {
			t.Fatal(err)
		}
		got := strings.Join(Bypasses(t.Context(), []string{"interpreter", file}, vars, c.proxy), "\n")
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
