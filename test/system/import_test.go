package system

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// importStep saves file as .env, unless it is empty, and runs a script whose output must match want. Spaces in the output are
// collapsed. In the script, `import` imports .env and `run` is `hexrd run`.
type importStep struct{ file, script, want string }

const importFunctions = `hexrd=$0 agent=dev/$1
run() { "$hexrd" run --as $agent "$@"; }
import() { run --import .env "$@" -- true; echo "exit $?"; }
agent() { "$hexrd" dev exec $agent -- "$hexrd" "$@"; }
provisioner() { "$hexrd" dev exec /hexr/provisioner/dev/ann -- "$hexrd" "$@" --agent $agent; }
`

const (
	importedKey  = "OPENAI_API_KEY=sk-real-openai\n"
	gatewayURL   = "OPENAI_BASE_URL=https://llm.corp.example:8443/v1\n"
	gitlabToken  = "GITLAB_TOKEN=gl-real-token\n"
	gitlabURL    = "GITLAB_URL=https://git.acme.example\n"
	longKey      = "A1-real-0123456789abcdefghijklmno"
	groqKey      = "gsk_" + "0123456789abcdefghijklmnopqrstuvwxyz0123456789abcdef"
	otherComment = "# hexrd: --to https://other.example\n"
)

var importStories = map[string][]importStep{
	"table": {
		{
			importedKey + "TAVILY_API_KEY=tvly-real-key\nACME_API_KEY=acme-real-key-0123456789\nDATABASE_URL=postgres://a:b@db\nPORT=80\n", "import",
			`hidden from the program sent only to OPENAI_API_KEY https://api.openai.com/v1 .*secret but readable to hide it ` +
				`ACME_API_KEY hexrd hide --as dev/table -- COMMAND DATABASE_URL \(the broker needs TLS and a full DNS name\) ` +
				`TAVILY_API_KEY hexrd run --as dev/table --import .env --proxy=only -- true plain settings PORT .*exit 0`,
		},
		{"", "agent list", `ACME_API_KEY [\d :-]+ secret but readable .* OPENAI_API_KEY [\d :-]+ hidden from the program .* PORT [\d :-]+ plain setting`},
		{"", "import", `--import .env --proxy -- true`}, // by now, a program may rely on the base URLs
		{"", "import --proxy", `0 added, 1 replaced, 4 unchanged .* TAVILY_API_KEY https://api.tavily.com`},
		{"", "echo sk-real-other | provisioner put OPENAI_API_KEY; import", `replaced OPENAI_API_KEY hidden`},
		{"OPENAI_API_KEY=op://dev/openai/credential", "import; agent describe OPENAI_API_KEY", `op inject -i .env.* exit 2 .* version 3, hidden`},
	},
	"prefix": {
		{"LLM_API_KEY=" + groqKey, "import --proxy; import --proxy", `1 unchanged .* sent only to LLM_API_KEY https://api.groq.com `},
		{"", `run sh -c 'echo "$LLM_API_KEY[$GROQ_API_KEY]"'`, ` gsk_\S+hexr~LLM_API_KEY\[\]$`},
		{"LLM_API_KEY=" + longKey, "import --proxy", `--broker none.* exit 2`},
		{"LLM_BASE_URL=https://llm.example\nLLM_API_KEY=" + groqKey, "import --proxy", `--broker none.* exit 2`},
		{"LLM_API_KEY=xai-" + strings.Repeat("a1", 40), "import --proxy; import --proxy --allow-host api.x.ai", `--allow-host api.x.ai.* exit 2 .* LLM_API_KEY https://api.x.ai`},
		{"BOT_TOKEN=1234567890:AA" + longKey, "import --proxy; run printenv BOT_TOKEN", `api.telegram.org/bot.* 1234567890:\w{32}hexr~BOT_TOKEN$`},
	},
	"ambiguous": {{
		strings.ReplaceAll("GROK_API_KEY=gsk_*OPENAI_API_KEY=sk-or-v1-*GOOGLE_API_KEY=*E2B_API_KEY=*E2B_DOMAIN=e2b.example\n"+
			"LLM_API_KEY="+groqKey+"\nLLM_BASE_URL=https://llm.example\nVITE_LLM="+groqKey, "*", longKey+"\n"),
		"import --proxy", `program none .* to hide it (\w+ hexrd hide --as dev/ambiguous -- COMMAND ){5}VITE_LLM \(`,
	}},
	"judged": {
		{
			"CODEX_API_KEY=" + longKey + "\nMODEL_DIR=hf_models/all-MiniLM-L6-v2\nHEXR_CA_FILE=ca.pem\nAUTH_SECRET=kept\n# Hexrd: --to https://a.example\nSUPABASE_KEY=" + longKey, "import --proxy",
			`line 5: ignored.* skipped HEXR_CA_FILE.* program none .* CODEX_API_KEY hexrd hide .* SUPABASE_KEY hexrd hide .* plain settings MODEL_DIR hexrd: now move .* exit 0`,
		},
		{"", "echo a-real-key | provisioner put CODEX_API_KEY --broker openai; import", `CODEX_API_KEY stays hidden, but does not look like a key for api.openai.com`},
		{`AUTH_SECRET="[SENSITIVE]"`, "import; agent get AUTH_SECRET", `empty or a sample AUTH_SECRET \(skipped.* kept$`},
		{`{"NEW": "(sensitive value)"}`, "agent import --from json .env; echo [MASKED] | agent put NEW", `(masked key.*){2}`},
		{
			"ARK_API_KEY=ark-real-key\nBYTEPLUS_ARK_BASE_URL=https://ark.ap-southeast.bytepluses.com/ark\nDASHSCOPE_API_KEY=qwen-real-key",
			`run --import .env --proxy sh -c 'call="curl -sS -x $HTTPS_PROXY --oauth2-bearer"; $call $ARK_API_KEY $BYTEPLUS_ARK_BASE_URL; $call $DASHSCOPE_API_KEY https://dashscope-us.aliyuncs.com/us'`,
			`readable none .* accepted /ark accepted /us$`,
		},
	},
	"readable": {
		{"LANGSMITH_API_KEY=ls-real-key\nCODEX_API_KEY=sk-proj-" + longKey + longKey + "\nLLM_KEY=" + groqKey, "agent import .env; import --proxy", `program none .* --proxy --allow-host api.openai.com -- true`},
		{"", "import --proxy --allow-host api.openai.com", `sent only to CODEX_API_KEY \S+ secret but readable`},
		{"XAI_API_KEY=x-real-key\nGROK_BASE_URL=https://llm.example", "import --proxy", `sent only to XAI_API_KEY`},
	},
	"user": {
		{"LANGFUSE_SECRET_KEY=lf-real-key", "import --proxy", `add LANGFUSE_PUBLIC_KEY to the file, then: .* --allow-host cloud.langfuse.com`},
		{"LANGFUSE_SECRET_KEY=lf-real-key\nLANGFUSE_PUBLIC_KEY=one", "import --proxy --allow-host cloud.langfuse.com", `sent only to LANGFUSE_SECRET_KEY`},
		{"", "echo two | agent put LANGFUSE_PUBLIC_KEY; run true", `bound with another LANGFUSE_PUBLIC_KEY`},
		{"LANGFUSE_SECRET_KEY=lf-real-new\nLANGFUSE_PUBLIC_KEY=two", "import --proxy; agent describe LANGFUSE_SECRET_KEY -o json", `exit 0 .*"name": ?"two"`},
	},
	"lead": {
		{"# hexrd: --to https://a.example --lead\nACME=acme_" + longKey, "import; import; run printenv ACME", `1 unchanged .* acme_\S{32,}hexr~ACME$`},
		{"HF_TOKEN=hf_" + longKey, "import --proxy; run printenv HF_TOKEN", ` hf_\w{32}hexr~HF_TOKEN$`},
		{"hf_" + longKey, "provisioner put OTHER --broker huggingface <.env; run printenv OTHER", ` hf_\w{32}hexr~OTHER$`},
	},
	"azure": {
		{"AZURE_OPENAI_API_KEY=azure-real-key\nAZURE_OPENAI_ENDPOINT=https://shop.openai.azure.com/", "import", `sent only to AZURE_OPENAI_API_KEY https://shop.openai.azure.com `},
		{"", `run sh -c 'curl -sS --proto =http -H "api-key: $AZURE_OPENAI_API_KEY" ${AZURE_OPENAI_ENDPOINT}openai/models'`, `accepted /openai/models`},
		{"AZURE_OPENAI_API_KEY=azure-real-key\nAZURE_OPENAI_ENDPOINT=https://other.openai.azure.com/", "import", `--allow-host other.openai.azure.com.* exit 2`},
		{"AZURE_API_KEY=azure-real-two\nAZURE_API_BASE=https://openai.azure.com.example", "import", `hidden from the program none`},
	},
	"gateway": {
		{importedKey + gatewayURL, "import", `to hide it OPENAI_API_KEY hexrd run .* --allow-host llm.corp.example -- true`},
		{"", "import --allow-host llm.corp.example; import", `2 unchanged .* sent only to OPENAI_API_KEY https://llm.corp.example:8443/v1 `},
		{"", `run sh -c 'curl -sS --proto =http --oauth2-bearer $OPENAI_API_KEY $OPENAI_BASE_URL/models'`, `accepted /v1/models`},
		{importedKey + "OPENAI_BASE_URL=", "import; import --allow-host api.openai.com", `exit 2 .* sent only to OPENAI_API_KEY https://api.openai.com/v1`},
		{"LLM_API_KEY=llm-real-key\nLLM_BASE_URL=https://llm.corp.example", "import; import --proxy --allow-host llm.corp.example", `program none .* sent only to LLM_API_KEY`},
	},
	"comment": {
		{"# hexrd: --to https://api.acme.example --header 'X-Key: {}'\nACME=acme-real-key", "provisioner import .env", `reads the comment above ACME.* not hidden`},
		{"", "import --proxy; import --proxy", `1 unchanged .* sent only to ACME https://api.acme.example `},
		{"", `run --proxy sh -c 'echo $ACME; curl -sS -x $HTTPS_PROXY -H "X-Key: $ACME" https://api.acme.example/a'`, `hexr~ACME accepted /a`},
		{otherComment + "ACME=acme-real-key", "import; import --allow-host other.example", `line 2: ACME is hidden .* exit 2 .* ACME https://other.example `},
		{otherComment + "SHORT=abc", "import", `SHORT can't be hidden.* exit 2`},
	},
	"template": {
		{"A=1\n" + otherComment + importedKey, "import; agent list", `--allow-host other.example. Nothing was imported exit 2 PATH .* SCOPE$`},
		{importedKey + otherComment + "COPY=${OPENAI_API_KEY}", "import", `COPY holds a key for openai.* exit 2`},
		{importedKey, "import", `exit 0`},
		{importedKey + gatewayURL, "import --allow-host other.example", `--allow-host llm.corp.example.* exit 2`},
		{importedKey + "HTTPS_PROXY=http://127.0.0.1:1", "import; run printenv OPENAI_API_KEY", `stays hidden.* hexr~OPENAI_API_KEY$`},
		{"OPENAI_API_KEY=local-model\nOPENAI_BASE_URL=http://127.0.0.1:1", "import", `--broker none.* exit 2`},
		{"", "echo x | provisioner put OPENAI_API_KEY --broker none; import; run printenv OPENAI_API_KEY", `exit 0 .*local-model$`},
	},
	"files": {
		{"A=1\nB=1\nmy-key=1", "echo B=2 | run --import .env --import /dev/stdin sh -c 'echo $A$B'", `line 3: left out.* 12$`},
		{"", "agent import .env", `A: version 1 in \S+ unchanged B: version 2`},
		{"A=xxxxxxxx\n" + strings.Repeat("A=${A}${A}\n", 27), "import; run echo ran", `line 19 .* 1 MiB.* exit 2 .*ran$`},
		{"", "rm .env; mkfifo .env; run echo ran", `ran$`},
	},
	"leftover": {
		{importedKey, "mv .env .env.local; run --import .env.local true 2>/dev/null; run true", `^hexrd: the program gets hexrd's OPENAI_API_KEY, not the value in .env.local, .* --as dev/leftover `},
		{"A=1", "import --proxy >/dev/null 2>&1; mkdir src; cd src; run true", `not the value in \.\./.env.local`},
		{"", "mv .env.local ../safe; run --import ../safe true 2>/dev/null; run true", `^$`},
	},
	"checks": {
		{"A=1\nB=" + strings.Repeat("b", 70_000) + "\nC=1", "agent import .env --dry-run; agent import .env; echo $?; agent list", `^(hexrd: .env: line 2: B: the value is larger.*){2} 1 PATH .* SCOPE$`},
		{"", "import; agent list", `line 2: B: the value is larger.* Nothing was imported exit 2 PATH .* SCOPE$`},
		{"A=1\n# hexrd: --to https://a.example --header 'Host: {}'\nB=b-real-key", "import; agent list", `line 3: B: .* exit 2 PATH .* SCOPE$`},
		{`{"A": "op://dev/a/b"}`, "! agent import --from json .env", `1Password reference.* Nothing was imported`},
		{"A=1\nB=1", "echo 2 | provisioner put B; agent import .env; echo $?; ! agent get A", `Nothing was imported 4 `},
	},
	"sample": {
		{importedKey + "PLAIN=kept", "echo PLAIN=changeme | import --import /dev/stdin; agent get PLAIN", `line 1: left out.* kept$`},
		{"OPENAI_API_KEY=your_openai_api_key_here\nPLAIN=<value>\nNEW=changeme", "import", `^hexrd: imported .* 1 added, 0 replaced.* empty or a sample NEW, OPENAI_API_KEY, PLAIN \(skipped OPENAI_API_KEY, PLAIN: .* exit 0`},
		{"", "agent import .env && provisioner import .env && provisioner import .env --dry-run", `(OPENAI_API_KEY: skipped.* PLAIN: skipped.*){3}`},
		{`{"OPENAI_API_KEY": "sk-xxxxxxxx", "PLAIN": {"a": "changeme"}}`, "provisioner import --from json .env --replace", `0 stored, 2 skipped`},
		{"", "agent describe OPENAI_API_KEY; agent get PLAIN", `version 1, hidden.* kept$`},
	},
	"prose": {
		{"MSG=Ready\nMSG=Loading...", "import; agent get MSG", `exit 0 Loading\.\.\.$`},
		{"MSG=Thinking...", "import; agent get MSG", `exit 0 Thinking\.\.\.$`},
		{"", "agent import .env --prefix /; echo $?", `Nothing was imported 1$`},
		{`{"MSG": {"pw": "TODO", "note": "new"}}`, "agent import --from json .env --replace", `0 stored, 1 skipped`},
		{`{"MSG": {"pw": "a-real-password", "note": "TODO"}}`, "agent import --from json .env --replace", `1 stored`},
		{`{"db": {"pw": "op://a/b/c"}}`, "! agent import --from json .env", `import the real value`},
	},
	"skipped": {
		{importedKey + gatewayURL, "import", `exit 0`},
		{"OPENAI_API_KEY=your_key_here\nOPENAI_BASE_URL=https://api.openai.com/v1", "import; agent import .env; agent get OPENAI_BASE_URL", `corp.example:8443/v1$`},
	},
	"stored": {
		{gitlabURL, "import", `exit 0`},
		{gitlabToken, "import --proxy", `program none .* add the stored GITLAB_URL`},
	},
	"github": {
		{"GITHUB_TOKEN=gh-real-token\nGITHUB_URL=git@github.com:me/x.git\nGH_URL=https://me.github.io", "import --proxy", `GITHUB_TOKEN https://api.github.com.* exit 0`},
		{
			"GITHUB_TOKEN=gh-real-token\nGITHUB_API_URL=https://git.acme.example/api/v3", "import --allow-host git.acme.example; run printenv GIT_CONFIG_PARAMETERS",
			`GITHUB_TOKEN https://git.acme.example/api, .* 'http.https://git.acme.example:443.proxy`,
		},
	},
	"nested": {
		{importedKey + "OUTER=1", `import; run -- "$hexrd" run --as dev/inner -- sh -c 'echo "[$OUTER$OPENAI_API_KEY$OPENAI_BASE_URL]"'`, `\[\]$`},
		{"", `run --env COPY=OUTER -- "$hexrd" run -- printenv COPY`, `1$`},
	},
	"signing": {
		{"AUTH_SECRET=a-real-secret\nJWT_KEY=a-real-key\nJWT_BASE_URL=https://id.example", "import", `AUTH_SECRET \(the program may need[^)]*\) JWT_KEY \(the program may need.* plain settings JWT_BASE_URL`},
		{"", "echo a-real-secret | provisioner put AUTH_SECRET --broker custom --to https://a.example; import", `(anybody can guess.*){2}`},
	},
	"hosted": {
		{gitlabToken + gitlabURL, "agent import .env; import --proxy", `--broker custom .* program none .* --proxy --allow-host git.acme.example -- true`},
		{"", "run --only GITLAB_TOKEN true", `gets GITLAB_TOKEN without GITLAB_URL`},
		{gitlabToken, "export GL_HOST=git.acme.example; import --proxy", `program none .* move GL_HOST from your shell`},
		{"", "echo gl-real-token | provisioner put GITLAB_TOKEN --broker gitlab; run true", `warning: GITLAB_TOKEN is bound to gitlab.com, but GITLAB_URL names`},
		{"", "export GL_HOST=git.acme.example; import", `GL_HOST names another server.* exit 2`},
		{gitlabToken + gitlabURL, "provisioner import .env; import", `GITLAB_URL names .* Nothing was imported .* --allow-host git.acme.example.* exit 2`},
		{"", "import --allow-host git.acme.example; run printenv GIT_CONFIG_PARAMETERS", `GITLAB_TOKEN https://git.acme.example/api/v4, .* 'http.https://git.acme.example:443.proxy`},
	},
	"database": {
		{"DB=postgres://app:db-real-password@db.acme.example/shop", "import --allow-host db.acme.example; import", `1 added.* trial login .* exit 0 .* 1 unchanged.* sent only to DB postgresql://app@db.acme.example`},
	},
	"put": {
		{"\ufeffsk-12345678\r\n", "provisioner put A <.env; agent get A", `only secret in the scope dev/put/.* sk-12345678$`},
		{"\xff\xfek\x00\r\x00\n\x00", "provisioner put B <.env; agent get B", `^B: version 1 .* k$`},
		{"key \n\n", "agent put D <.env", `spaces or blank lines`},
		{"\xff\xfe\x81\x93", "agent put C <.env; agent get C | cmp - .env && echo same", `byte order mark.* same$`},
	},
}

// TestImport follows users through the import of their .env files. Each story has an agent of its own in one dev cluster.
func TestImport(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	home := t.TempDir()
	defer func() { _, _ = inHome(t, home, "dev", "stop") }()
	env := append(homeEnvironment(home), serveImportedKeys(t)...)
	tell := func(agent string, steps ...importStep) {
		dir := t.TempDir()
		for _, step := range steps {
			if step.file != "" {
				if err := os.WriteFile(filepath.Join(dir, ".env"), []byte(step.file), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			shell := exec.CommandContext(t.Context(), "sh", "-c", importFunctions+step.script, binary(t), agent)
			shell.Dir, shell.Env = dir, env
			out, err := shell.CombinedOutput()
			if text := strings.Join(strings.Fields(string(out)), " "); err != nil || !regexp.MustCompile(step.want).MatchString(text) || strings.Contains(text, "-real-") || strings.Contains(text, groqKey) {
				t.Errorf("%s: %s shows a key, or does not print %q: %v\n%s", agent, step.script, step.want, err, out)
			}
		}
	}
	tell("first", importStep{"", "run true", "starting a cluster"}) // so that no story's output depends on the map's order
	for agent, steps := range importStories {
		tell(agent, steps...)
	}
	if !testing.Short() {
		var many strings.Builder
		for i := range 2500 { // more than an agent's burst
			fmt.Fprintf(&many, "MANY_%d=1\n", i)
		}
		tell("many", importStep{many.String(), "import; import; agent import .env | grep -c unchanged; run env | grep -c ^MANY_", `2500 added.* 2500 unchanged.* exit 0 2500 2500$`})
	}
}

// serveImportedKeys starts a stand-in for the services of importStories, and returns the variables that lead a broker to it.
func serveImportedKeys(t *testing.T) []string {
	t.Helper()
	wanted := map[string]struct{ header, value string }{
		"shop.openai.azure.com": {"Api-Key", "azure-real-key"},
		"llm.corp.example:8443": {"Authorization", "Bearer sk-real-openai"},
		"api.acme.example":      {"X-Key", "acme-real-key"},

		"ark.ap-southeast.bytepluses.com": {"Authorization", "Bearer ark-real-key"},
		"dashscope-us.aliyuncs.com":       {"Authorization", "Bearer qwen-real-key"},
	}
	service, err := dev.ServeHTTPS(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if key, ok := wanted[r.Host]; ok && r.Header.Get(key.header) == key.value {
			_, _ = fmt.Fprintln(w, "accepted", r.URL.Path)
		}
	}), "shop.openai.azure.com", "llm.corp.example", "api.acme.example", "ark.ap-southeast.bytepluses.com", "dashscope-us.aliyuncs.com")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = service.Close() })
	ca := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(ca, service.Certificate, 0o600); err != nil {
		t.Fatal(err)
	}
	routes := fmt.Sprintf("shop.openai.azure.com:443=%s,llm.corp.example:8443=%[1]s,api.acme.example:443=%[1]s,db.acme.example:5432=%[1]s,"+
		"ark.ap-southeast.bytepluses.com:443=%[1]s,dashscope-us.aliyuncs.com:443=%[1]s", service.Address)
	return []string{"HEXRD_CONNECT_TO=" + routes, "HEXRD_UPSTREAM_CA=" + ca, "HEXRD_PRIVATE=127.0.0.0/8"}
}
