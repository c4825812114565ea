package visibility

import (
	"strings"
	"testing"
)

func TestIsSetting(t *testing.T) {
	for want, lines := range map[bool]string{
		true: `PORT=8080 DEBUG=true MAX_TOKENS=4096 MODEL=claude-sonnet-4-5-20250929 AUTHOR=Zoë DATA_PATH=C:\data UNUSED_KEY=
			AZURE_OPENAI_ENDPOINT=https://shop.openai.azure.com/ REDIS_URL=redis://localhost:6379/0`,
		false: `DB_PASSWORD=cat PGPASS=1 GITHUB_PAT=x HF_TOKEN=x ACME_APIKEY=x DATABASE_URL=postgres://ann:cat@db/shop SLACK_WEBHOOK=https://a.io/b
			FEED=https://a.io/?sig=1 ACME=a81f3c9d7e OPENAI=sk-abc ACME=123e4567-e89b-12d3-a456-42661417400a db/main=cat`,
	} {
		for line := range strings.FieldsSeq(lines) {
			if name, value, _ := strings.Cut(line, "="); IsSetting(name, value) != want {
				t.Errorf("IsSetting(%s) is not %v", line, want)
			}
		}
	}
}
