package visibility

import (
	"strings"
	"testing"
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
			if name, value, _ := strings.Cut(line, "="); IsSetting(name, value) != want {
				t.Errorf("IsSetting(%s) is not %v", line, want)
			}
		}
	}
}

func TestMayBeUsedLocally(t *testing.T) {
	if IsAPIKey("ACME_KEY") || MayBeUsedLocally("ACME_KEY") {
		t.Error("a name that could be either gets advice, or a warning")
	}
	for want, names := range map[bool]string{
		true: `AUTH_SECRET NEXTAUTH_SECRET DJANGO_SECRET_KEY SECRET_KEY_BASE APP_KEY RAILS_MASTER_KEY JWT_KEY FERNET_KEY INNGEST_SIGNING_KEY HMAC_KEY
WALLET_PRIVATE_KEY WHATSAPP_VERIFY_TOKEN STRIPE_WEBHOOK_SECRET ADMIN_PASSWORD ADMIN_TOKEN INTERNAL_API_KEY API_KEY AES256_KEY web/session-key
FLASK_KEY CREDS_KEY PASETO_KEY REFRESH_TOKEN_KEY AZURE_STORAGE_KEY WALLET_KEY`,
		false: `ACME_API_KEY DOCUSIGN_API_KEY PINECONE_API_KEY COMPASS_TOKEN SENTRY_AUTH_TOKEN STRIPE_SECRET_KEY GITLAB_PRIVATE_TOKEN secrets/ACME_API_KEY`,
	} {
		for name := range strings.FieldsSeq(names) {
			if MayBeUsedLocally(name) != want || IsAPIKey(name) == want {
				t.Errorf("%s: used locally is not %v", name, want)
			}
		}
	}
}
