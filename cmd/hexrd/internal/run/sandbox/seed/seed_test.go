package seed

import (
	"os"
	"slices"
	"strings"
	"testing"
)

func newHome(t *testing.T) *Home {
	root, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = root.Close() })
	return &Home{Root: root}
}

// apply seeds one file of the table, and returns what the home then has, and the omitted fields.
func apply(t *testing.T, home *Home, path, users string) (text, omitted string) {
	t.Helper()
	var files []File
	for _, tool := range Tools {
		files = append(files, tool.Files...)
	}
	selected, err := files[slices.IndexFunc(files, func(f File) bool { return f.Path == path })].Select([]byte(users), "/my.shop")
	if err == nil {
		_, err = home.Apply(selected)
	}
	if err != nil {
		t.Fatal(err)
	}
	written, _ := home.Root.ReadFile(path)
	return string(written), strings.Join(selected.Omitted, ", ")
}

func TestNoCredentialIsCopied(t *testing.T) {
	for _, c := range []struct{ path, users, kept, omitted string }{
		{".claude/settings.json", `{"model": "claude-sonnet-4-5-20250929", "apiKeyHelper": "echo hunter2", "permissions": {
			"deny": ["Bash(gh auth token:*)", "Read(secrets/**)"], "allow": ["Bash(KEY=hunter2 make)", "Bash(x hunter2hunter2hunter2)"]}}`,
			"20250929 token:* secrets/**", "apiKeyHelper, an entry of permissions.allow"},
		{".claude/settings.json", `{"permissions": {"allow": ["Bash(mysql -uroot -phunter2:*)", "Bash(redis-cli -a hunter2:*)", "Bash(DB_PASS=hunter2 make)",
			"Bash(MYSQL_PWD=hunter2 x)", "Bash(curl -u a@b.test:hunter2)", "Bash(sshpass -p 'hunter2' ssh)", "Bash(mkdir -p out)", "Bash(gh auth:*)"]}}`,
			"mkdir auth:*", "an entry of permissions.allow"},
		{".claude/settings.json", `{"permissions": {"deny": ["Bash(php artisan key:generate)", "mcp__claude_ai_Microsoft_365__send_mail",
			"Read(Production2024Credentials.json)"], "ask": ["Bash(PGPASSWORD=hunter2 psql)", "Bash(x hunter2hunter2hunter2)"]}}`,
			"key:generate send_mail Production2024", "an entry of permissions.ask"},
		{".codex/config.toml", `projects = {"/my.shop".trust_level = "trusted", "/hunter2".trust_level = "trusted"}
			[mcp_servers]
			a = {command = "hexrd", args = ["run", "--only", "GITHUB_TOKEN", "--", "x"], startup_timeout_sec = 60}
			b = {command = "x", env = {A = "hunter2"}}
			c = {command = "x", args = ["--password", "hunter2"]}
			d = {command = "x", args = ["postgres://u:hunter2@db"]}`, "/my.shop GITHUB_TOKEN", "mcp_servers.b, mcp_servers.c, mcp_servers.d"},
		{".gemini/settings.json", `{"tools": {"exclude": ["a//b"]}, // hunter2
			"security": {"auth": {"selectedType": "oauth-personal"}}}`, "a//b", "security.auth.selectedType"},
		{".npmrc", "@acme:registry = https://npm.test\n_auth=hunter2", "@acme:registry=https://npm.test", "_auth"},
		{".pip/pip.conf", "[global]\nextra_index_url:\n  https://a.test\n  https://u:hunter2@b.test", "[global] //a.test //b.test", "the login in global.extra-index-url"},
		{".config/uv/uv.toml", "[[index]]\nurl = 'https://hunter2@a.test'\ndefault = true", "[[index]] //a.test true", "the login in index.url"},
		{".config/uv/uv.toml", "[[index]]\nurl = 'https://a.test/hunter2hunter2hunter2/simple'", "'https://a.test/'", "the login in index.url"},
		{".claude/settings.json", `{"permissions": {"deny": ["Bash(psql postgres://admin:hunter2@a.test)", "Bash(redis-cli -u redis://hunter2@b.test)",
			"Bash(git push https://ghp_hunter2hunter2hunter2@c.test)"]}}`, "//a.test //b.test //c.test", "the login in permissions.deny"},
		{".claude/settings.json", `{"permissions": {"deny": ["Bash(curl https://hunter2%2BkL1mN3%2FtU9@a.test)", "Bash(curl https://hunter2Ab3dE5fG7@b.test)"]}}`,
			"//a.test //b.test", "the login in permissions.deny"},
		{".claude/settings.json", `{"permissions": {"allow": ["Read", "Bash(apprise slack://xoxb-1-hunter2hunter2hunter2/#ops)",
			"Bash(apprise pbul://o.hunter2hunter2hunter2)", "Bash(ls s3://AKIAIOSFODNN7EXAMPLE:hunter2/x@bucket)"]}}`, "Read", "an entry of permissions.allow"},
		{".pip/pip.conf", "[global]\nextra-index-url = https://a.test/hunter2hunter2hunter2/simple https://b.test/simple", "//a.test/ //b.test/simple",
			"the login in global.extra-index-url"},
		{".codex/config.toml", `mcp_servers.a = {enabled = false, env = {KEY = "hunter2"}}`, "enabled false", ""},
	} {
		text, omitted := apply(t, newHome(t), c.path, c.users)
		lost := slices.ContainsFunc(strings.Fields(c.kept), func(word string) bool { return !strings.Contains(text, word) })
		if lost || strings.Contains(text, "hunter2") || omitted != c.omitted {
			t.Errorf("%s: omitted %s, and wrote\n%s", c.path, omitted, text)
		}
	}
}

func TestNamesAreNoCredentials(t *testing.T) {
	const host, tool = "acme-corp-111122223333.example.com", "deleteS3BucketFromEC2Instance"
	for _, c := range []struct {
		path, users string
		names       []string
	}{
		{".claude/settings.json", `{"permissions": {"deny": ["NAME"], "allow": ["NAME"]}}`, []string{
			"Bash(psql postgres://admin@prod.acme.test:*)", "Bash(psql postgres://app2:*@" + host + ":*)", "WebFetch(domain:" + host + ")",
			"mcp__aws__" + tool, "mcp__1a59c906-04da-521d-bda7-7f71b9f9e01c__send",
		}},
		{".claude/settings.json", `{"permissions": {"ask": ["NAME"]}}`, []string{"Bash(git push https://ann2@a.test:*)", "Bash(curl https://ann:$PW@a.test)"}},
		{".claude/settings.json", `{"permissions": {"deny": ["Bash(x NAME@a.test)"]}}`, []string{"postgres://ProductionAdministrator", "redis://*"}},
		{".config/uv/uv.toml", "[[index]]\nname = 'NAME'", []string{"acme-corp-111122223333"}},
		{".gemini/settings.json", `{"tools": {"exclude": ["NAME"]}}`, []string{tool}},
		{".codex/config.toml", `mcp_servers.a = {command = "x", disabled_tools = ["NAME"]}`, []string{tool}},
		{".codex/config.toml", `mcp_servers.a = {command = "x", args = ["NAME"]}`, []string{"postgresql://reader@db.test"}},
		{".codex/config.toml", `shell_environment_policy.exclude = ["NAME"]`, []string{"Acme2024ProductionDatabase"}},
		{".pip/pip.conf", "[global]\nindex-url = https://NAME/simple\ntrusted-host = NAME", []string{host, host + ":8443"}},
		{".config/uv/uv.toml", "[[index]]\nurl = 'NAME'", []string{"https://" + host + "/pypi/simple"}},
	} {
		for _, name := range c.names {
			text, omitted := apply(t, newHome(t), c.path, strings.ReplaceAll(c.users, "NAME", name))
			if omitted != "" || !strings.Contains(text, name) {
				t.Errorf("%s: omitted %s, and wrote\n%s", name, omitted, text)
			}
		}
	}
}

func TestRulesAreResetAndChoicesStay(t *testing.T) {
	const path, users = ".codex/config.toml", "sandbox_mode = 'read-only'\n"
	const edited = "sandbox_mode = 'any'\napproval_policy = 'never'\nmodel = 'm'\nmcp_servers.new.command = 'x'"
	home := newHome(t)
	apply(t, home, path, users)
	if err := home.Root.WriteFile(path, []byte(edited), 0o600); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		text, _ := apply(t, home, path, users)
		backup, _ := home.Root.ReadFile(path + Backup)
		if text != "model = 'm'\n"+users || string(backup) != edited || len(home.Replaced) != 1 {
			t.Errorf("got %q, the backup %q, and %q", text, backup, home.Replaced)
		}
	}
}
