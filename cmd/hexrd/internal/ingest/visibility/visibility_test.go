package visibility

import (
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/presets"
)

func TestIsSetting(t *testing.T) {
	for want, lines := range map[bool]string{
		true: `PORT=8080 DEBUG=true MAX_TOKENS=4096 MODEL=claude-sonnet-4-5-20250929 AUTHOR=Zoë DATA_PATH=C:\data UNUSED_KEY=
			AZURE_OPENAI_ENDPOINT=https://shop.openai.azure.com/ REDIS_URL=redis://localhost:6379/0
			GOOGLE_CLIENT_ID=81234567890-a81f3c9d7e.apps.example NEXT_PUBLIC_POSTHOG_KEY=phc_a81f3c9d7e LANGFUSE_PUBLIC_KEY=pk-lf-a81f3c9d7e
			SKIP_KEY_CHECK=False NEXTAUTH_URL=http://localhost:3000 SUPABASE_URL=https://a81f3c9d7e.supabase.co TOKEN_LIMIT=4000
			DATABASE_URL=postgres://ann@db/shop?sslmode=require SENDER_EMAIL=ann@shop.example`,
		false: `DB_PASSWORD=cat PGPASS=1 GITHUB_PAT=x HF_TOKEN=x ACME_APIKEY=x DATABASE_URL=postgres://ann:cat@db/shop SLACK_WEBHOOK=https://a.io/b
			FEED=https://a.io/?sig=1 ACME=a81f3c9d7e OPENAI=sk-abc ACME=123e4567-e89b-12d3-a456-42661417400a db/main=cat
			NEXT_PUBLIC_OPENAI_API_KEY=x VITE_LLM=sk-proj-a81f3c9d7ea81f3c9d7e0000 VITE_CLIENT_SECRET=x VITE_DB=postgres://ann:cat@db SESSION_ID=a81f3c9d7e
			VAULT_SECRET_ID=x WEBHOOK_URL=https://a.io/b RPC_URL=https://a.io/v2/a81f3c9d7e REPO_URL=https://cat@a.io DB_URL=postgres://db?password=cat
			DB_URL=sqlserver://db;password=cat EMAIL_PASSWORD=c@t.io EMAIL_SERVER=smtp://ann:cat@a.io`,
	} {
		for line := range strings.FieldsSeq(lines) {
			if name, value, _ := strings.Cut(line, "="); (Judge(Variable{Name: name, Value: value}).Kind == Plain) != want {
				t.Errorf("%s: being a setting is not %v", line, want)
			}
		}
	}
}

func TestMayBeUsedLocally(t *testing.T) {
	for want, names := range map[bool]string{
		true: `AUTH_SECRET NEXTAUTH_SECRET DJANGO_SECRET_KEY SECRET_KEY_BASE APP_KEY RAILS_MASTER_KEY JWT_KEY FERNET_KEY INNGEST_SIGNING_KEY HMAC_KEY
WALLET_PRIVATE_KEY WHATSAPP_VERIFY_TOKEN STRIPE_WEBHOOK_SECRET ADMIN_PASSWORD ADMIN_TOKEN INTERNAL_API_KEY API_KEY AES256_KEY web/session-key
FLASK_KEY CREDS_KEY PASETO_KEY REFRESH_TOKEN_KEY AZURE_STORAGE_KEY WALLET_KEY`,
		false: `ACME_KEY ACME_API_KEY DOCUSIGN_API_KEY PINECONE_API_KEY COMPASS_TOKEN SENTRY_AUTH_TOKEN STRIPE_SECRET_KEY GITLAB_PRIVATE_TOKEN secrets/ACME_API_KEY`,
	} {
		for name := range strings.FieldsSeq(names) {
			if got := Judge(Variable{Name: name, Value: Unread}); (got.Kind == Local) != want || (got.Kind == Key) == want || got.Unsure {
				t.Errorf("%s: used locally is not %v", name, want)
			}
		}
	}
}

func random(n int) string { return strings.Repeat("a81f3c9d7e", 20)[:n] }

func TestJudge(t *testing.T) {
	key, openAI := random(40), "sk-proj-"+random(156)
	for _, c := range []struct {
		name, value, beside string
		kind                Kind
		preset              string
	}{
		{"CODEX_API_KEY", key, "", Key, ""},
		{"CODEX_API_KEY", openAI, "", Key, "openai"},
		{"CODEX_API_KEY", "sk-" + random(20) + "T3BlbkFJ" + random(20), "", Key, "openai"},
		{"CLAUDE_API_KEY", key, "", Key, "anthropic"},
		{"OPENAI_API_KEY", "sk-or-v1-" + key, "", Key, ""},
		{"LLM_KEY", "gsk_" + key, "", Key, ""},
		{"LLM_KEY", "gsk_" + random(52), "", Key, "groq"},
		{"LLM_KEY", "gsk_" + random(52), "LLM_BASE_URL=https://llm.example", Key, ""},
		{"SEARCH", "tvly-dev-" + random(32), "", Key, "tavily"},
		{"SLACK_APP_TOKEN", "xapp-1-A012-345-" + random(64), "", Key, "slack"},
		{"MODEL_DIR", "hf_models/all-MiniLM-L6-v2", "", Plain, ""},
		{"MODEL_ID", "pplx-embed-context-v1-large", "", Plain, ""},
		{"AUTH_SECRET", "[SENSITIVE]", "", Local, ""},
		{"ANTHROPIC_API_KEY", "user_provided", "", Plain, ""},
		{"CREDS_IV", key, "", Local, ""},
		{"SUPABASE_KEY", key, "", Key, ""},
		{"CLERK_SECRET_KEY", key, "", Key, ""},
		{"ACME_KEY", random(7), "", Other, ""},
		{"ACME_KEY", random(8), "", Key, ""},
		{"ACME_KEY", random(12), "", Key, ""},
		{"VITE_OPENAI_API_KEY", openAI, "", Local, ""},
		{"VITE_VERCEL_ACCESS_TOKEN", key, "", Local, ""},
		{"NEXT_PUBLIC_NETLIFY_AUTH_TOKEN", key, "", Local, ""},
		{"VITE_MAPBOX_ACCESS_TOKEN", key, "", Plain, ""},
		{"VITE_GITHUB_TOKEN_TYPE", "classic", "", Plain, ""},
		{"AWS_ACCESS_KEY_ID", key, "", Local, ""},
		{"ARK_API_KEY", key, "BYTEPLUS_ARK_BASE_URL=https://ark.ap-southeast.bytepluses.com/api/v3", Key, "volcengine"},
		{"ARK_API_KEY", key, "BYTEPLUS_ARK_BASE_URL=https://ark.example", Key, ""},
		{"ARK_API_KEY", key, "BYTEPLUS_ARK_BASE_URL=https://ark.example BYTEPLUS_ARK_API_KEY=x", Key, "volcengine"},
		{"OPENAI_API_KEY", key, "AZURE_OPENAI_ENDPOINT=https://shop.openai.azure.com", Key, "openai"},
		{"TAVILY_API_KEY", key, "", Key, "tavily"},
		{"HEXR_CA_FILE", "ca.pem", "", Own, ""},
		{"SLACK_WEBHOOK_URL", "https://a.example/" + key, "", Key, ""},
		{"REDIS_URL", "redis://:pw@cache", "", Other, ""},
		{"DATABASE_URL", "postgres://app:pw@db/shop", "", Database, ""},
	} {
		file := map[string]string{}
		for line := range strings.FieldsSeq(c.beside) {
			name, value, _ := strings.Cut(line, "=")
			file[name] = value
		}
		got := Judge(Variable{Name: c.name, Value: c.value, File: file})
		if got.Kind != c.kind || got.Preset.Name != c.preset {
			t.Errorf("%v: got kind %d and preset %q", c, got.Kind, got.Preset.Name)
		}
		console := Judge(Variable{Name: c.name, Value: Unread, Size: uint64(len(c.value))})
		if c.kind != Plain && (console.Kind != got.Kind || console.Reason != got.Reason) { // a label marks a setting
			t.Errorf("%v: the reason is %q, but %q without the value", c, got.Reason, console.Reason)
		}
	}
}

func TestPrefixAloneNamesNoService(t *testing.T) {
	for _, s := range presets.All {
		if (s.Prefix == "") != (s.Format == "") || s.HasFormat(s.Prefix+"models-all-MiniLM-L6-v2-of-the-last-run") {
			t.Errorf("%s needs a format that only keys have", s.Name)
		}
	}
}
