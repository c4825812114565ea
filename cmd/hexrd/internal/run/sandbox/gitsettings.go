package sandbox

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/sandbox/seed"
	"github.com/hexrdev/hexrd/internal/dev"
)

// gitSetting has no subsection in its key, since that can be a URL with a token.
type gitSetting struct{ file, key, value string }

// usersGitSettings returns the global settings that apply in the working directory. The program may have written the repository's.
func usersGitSettings(ctx context.Context) (settings []gitSetting) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	listed, _ := exec.CommandContext(ctx, systemProgram("git"), "config", "--null", "--list", "--show-scope", "--show-origin").Output()
	for entry := range slices.Chunk(strings.Split(string(listed), "\x00"), 3) {
		if len(entry) < 3 || entry[0] != "global" {
			continue
		}
		key, value, hasValue := strings.Cut(entry[2], "\n")
		if !hasValue {
			value = "true"
		}
		if parts := strings.Split(key, "."); len(parts) > 2 {
			key = parts[0] + ".*." + parts[len(parts)-1]
		}
		settings = append(settings, gitSetting{strings.TrimPrefix(entry[1], "file:"), key, value})
	}
	return settings
}

func (s gitSetting) String() string {
	section, name, _ := strings.Cut(s.key, ".")
	return "[" + section + "]\n" + name + ` = "` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`).Replace(s.value) + "\"\n"
}

// seedGit adds the user's settings to the system's, so the private home's and the repository's win. It describes those that it omits.
// GIT_AUTHOR_NAME would not do: aider finds no user.name then, and writes its own into the repository.
func (p *Plan) seedGit(ctx context.Context) (omitted []string, _ error) {
	config, ignore := gitSetting{key: "include.path", value: "/etc/gitconfig"}.String(), p.usersPath(".config/git/ignore")
	unlisted := map[string][]string{} // keys, by file
	for _, s := range usersGitSettings(ctx) {
		if below, ok := strings.CutPrefix(s.value, "~/"); ok {
			s.value = filepath.Join(p.Home, below)
		}
		switch holder, visible := p.showing(dev.RealPath(s.file)); {
		case slices.Contains(strings.Fields(seed.GitFields), s.key):
			config += s.String()
		case s.key == "core.excludesfile" && filepath.IsAbs(s.value) && !holder.Writable: // or the program could name any file
			ignore = s.value
		case !strings.HasPrefix(s.key, "include") && (!visible || holder.Writable):
			unlisted[s.file] = append(unlisted[s.file], s.key)
		}
	}
	for file, keys := range unlisted {
		omitted = append(omitted, p.describeFields(file, distinct(keys))...)
	}
	if patterns, err := p.readSetting(ignore); err == nil {
		copied := filepath.Join(p.Dir, "gitignore")
		config += gitSetting{key: "core.excludesFile", value: copied}.String()
		if err := os.WriteFile(copied, patterns, 0o600); err != nil {
			return nil, err
		}
	} else if !errors.Is(err, fs.ErrNotExist) {
		omitted = append(omitted, p.short(ignore))
	}
	p.Vars["GIT_CONFIG_SYSTEM"] = filepath.Join(p.Dir, "gitconfig")
	return distinct(omitted), os.WriteFile(p.Vars["GIT_CONFIG_SYSTEM"], []byte(config), 0o600)
}
