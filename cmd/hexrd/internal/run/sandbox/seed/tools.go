// Package seed chooses which of the user's settings a sandbox gets, and writes them into its private home.
//
// Settings can hold credentials, so only the fields in Tools are copied. The private home is not trusted, since earlier programs wrote it.
package seed

import (
	"path/filepath"
	"strings"

	"github.com/hexrdev/hexrd/internal/lazyregexp"
)

// Tool lists what a sandbox gets of one program's settings. Lists are separated by white space, and paths are relative to the home.
type Tool struct {
	Commands  string // the names under which users start it
	Files     []File
	Shown     string // files and directories that are mounted read-only
	Unread    string // login files and others that hexrd only names
	Variables string // of the shell
	Approvals Approvals
}

// File is a file with settings. A field is a dotted path, in which * matches any text and PROJECT the project's directory.
// FIELD=VALUE matches only that value.
type File struct {
	Path     string // a * in its last part stands for each such file of the user
	Format   Format
	Rules    string   // fields that are reset to the user's at each start, even if the user's file lacks them
	Choices  string   // fields that keep their value in the sandbox, unless the user's file has one
	Servers  string   // the top-level field with MCP servers, which is reset as Rules are
	Foreign  string   // fields that do not apply in this sandbox, and are therefore not named
	Fixed    Settings // if set, these are the settings, and the user's file is not read
	ReadOnly bool     // other tools must be able to save answers, such as trust in a folder

	Restrictions string // lists in Rules that keep a doubtful entry, since the tool could do more without it
}

const (
	claudeVariables = `DISABLE_TELEMETRY DISABLE_ERROR_REPORTING DISABLE_AUTOUPDATER CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC ANTHROPIC_MODEL`
	pipFields       = `*.index-url *.extra-index-url *.no-index *.trusted-host *.timeout *.require-virtualenv *.require-hashes *.only-binary`
	serverFields    = `type command args cwd url httpUrl description enabled required trust timeout startup_timeout_sec tool_timeout_sec
		env_vars bearer_token_env_var tools default_tools_approval_mode`
	serverToolLists = `enabled_tools disabled_tools includeTools excludeTools`

	// GitFields are read with `git config`, which follows includes. The global ignore file is copied too.
	GitFields = `user.name user.email init.defaultbranch core.autocrlf core.eol pull.rebase pull.ff push.default push.autosetupremote
		fetch.prune merge.ff merge.conflictstyle rebase.autosquash rebase.autostash rerere.enabled diff.algorithm color.ui`
)

// Tools are the programs whose settings a sandbox gets.
var Tools = []Tool{{
	Commands: "claude claude-code",
	Files: []File{{
		Path: ".claude.json", Format: jsonFormat{}, Fixed: Settings{
			"hasCompletedOnboarding":  true, // onboarding calls hosts without a key
			"hasSeenAutoDefaultNudge": true, // in a new home, one Enter would otherwise turn off the user's manual approval
		},
	}, {
		Path: ".claude/settings.json", Format: jsonFormat{}, ReadOnly: true,
		Rules: `permissions autoMode disableAutoMode disableAllHooks enableAllProjectMcpServers enabledMcpjsonServers disabledMcpjsonServers
			skipDangerousModePermissionPrompt skipAutoPermissionPrompt model effortLevel alwaysThinkingEnabled outputStyle language theme
			editorMode tui verbose attribution includeCoAuthoredBy respectGitignore cleanupPeriodDays autoMemoryEnabled spinnerTipsEnabled
			env.DISABLE_* env.CLAUDE_CODE_DISABLE_* env.ANTHROPIC_*MODEL env.*_TIMEOUT env.*_TIMEOUT_MS`,
		Restrictions: "permissions.deny permissions.ask autoMode.*deny disabledMcpjsonServers",
		Foreign:      "$schema",
	}},
	Shown:     ".claude/CLAUDE.md .claude/rules .claude/skills .claude/agents .claude/commands .claude/output-styles .claude/keybindings.json",
	Unread:    ".claude.json .claude/.credentials.json .claude/plugins",
	Variables: claudeVariables,
}, {
	Commands:  "codex",
	Files:     []File{codexFile(".codex/config.toml"), codexFile(".codex/*.config.toml")},
	Shown:     ".codex/AGENTS.md .codex/AGENTS.override.md .codex/rules .codex/prompts .codex/skills .agents/skills",
	Unread:    ".codex/auth.json .codex/.env .codex/hooks.json .codex/agents",
	Approvals: Approvals{".codex/rules", lazyregexp.New(`(?m)^prefix_rule\((.*\)|(\n[ \t].*)+\n\))$`)},
}, {
	Commands: "gemini gemini-cli",
	Files: []File{{
		Path: ".gemini/settings.json", Format: jsonFormat{}, Servers: "mcpServers",
		Rules: `general.defaultApprovalMode tools.core tools.allowed tools.exclude tools.confirmationRequired mcp.allowed mcp.excluded
			security.disable* security.enable* security.folderTrust security.environmentVariableRedaction`,
		Choices:      `general.* ui.* model.* context.* privacy.* skills tools.shell tools.useRipgrep telemetry.enabled security.auth.selectedType=gemini-api-key`,
		Restrictions: "tools.exclude tools.confirmationRequired mcp.allowed mcp.excluded security.environmentVariableRedaction.blocked",
		Foreign:      "$schema",
	}},
	Shown:     ".gemini/GEMINI.md .gemini/policies .gemini/commands .gemini/skills .gemini/agents",
	Unread:    ".gemini/oauth_creds.json .gemini/.env .gemini/extensions",
	Variables: "GEMINI_MODEL",
	Approvals: Approvals{".gemini/policies", lazyregexp.New(`(?m)^\[\[rule\]\].*(\n[ \t]*([^\[\s].*)?)*`)},
}, {
	Commands:  "npm pnpm",
	Files:     []File{{Path: ".npmrc", Format: iniFormat{}, Rules: "registry @*:registry ignore-scripts min-release-age", Choices: "save-exact fund audit"}},
	Variables: "npm_config_registry NPM_CONFIG_REGISTRY",
}, {
	Commands: "pip pip3",
	Files: []File{
		{Path: ".config/pip/pip.conf", Format: iniFormat{python: true}, Rules: pipFields},
		{Path: ".pip/pip.conf", Format: iniFormat{python: true}, Rules: pipFields},
	},
	Variables: "PIP_INDEX_URL PIP_EXTRA_INDEX_URL",
}, {
	Commands: "uv uvx",
	Files: []File{{
		Path: ".config/uv/uv.toml", Format: tomlFormat{},
		Rules: "index index-url extra-index-url index-strategy no-index no-build exclude-newer native-tls python-preference pip.index-url pip.extra-index-url",
	}},
	Variables: "UV_DEFAULT_INDEX UV_INDEX UV_INDEX_URL UV_EXTRA_INDEX_URL",
}}

// codexFile describes Codex's settings, or those of a profile.
func codexFile(path string) File {
	return File{
		Path: path, Format: tomlFormat{}, Servers: "mcp_servers",
		Rules: `approval_policy approvals_reviewer sandbox_mode sandbox_workspace_write default_permissions permissions web_search tools
			developer_instructions allow_login_shell shell_environment_policy.inherit shell_environment_policy.exclude
			shell_environment_policy.include_only profile profiles.*.approval_policy profiles.*.sandbox_mode`,
		Choices: `model model_reasoning_* model_verbosity personality profiles.*.model profiles.*.model_reasoning_* features.* skills tui.* notice.*
			history project_doc_* check_for_update_on_startup analytics.enabled feedback.enabled projects.PROJECT.trust_level`,
		Restrictions: "shell_environment_policy.exclude shell_environment_policy.include_only",
		Foreign:      "projects.*",
	}
}

// Source returns where the user has a path of the table. In the sandbox, it is always in its default place.
func Source(home, path string, getenv func(string) string) string {
	for _, moved := range []struct{ path, variable, below string }{
		{".claude", "CLAUDE_CONFIG_DIR", ""},
		{".claude.json", "CLAUDE_CONFIG_DIR", ".claude.json"},
		{".codex", "CODEX_HOME", ""},
		{".gemini", "GEMINI_CLI_HOME", ".gemini"},
		{".npmrc", "NPM_CONFIG_USERCONFIG", ""},
		{".config/pip/pip.conf", "PIP_CONFIG_FILE", ""},
		{".config/uv/uv.toml", "UV_CONFIG_FILE", ""},
		{".config", "XDG_CONFIG_HOME", ""},
	} {
		if rest, ok := strings.CutPrefix(path+"/", moved.path+"/"); ok && filepath.IsAbs(getenv(moved.variable)) {
			return filepath.Join(getenv(moved.variable), moved.below, rest)
		}
	}
	return filepath.Join(home, path)
}
