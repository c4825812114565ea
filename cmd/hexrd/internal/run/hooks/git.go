package hooks

import "encoding/json"

// GitEnv holds the result of GitSettings. With it, the hooks make a child's git trust the run's CA at the hosts of the child's keys,
// which are the only ones that the proxy decrypts for it. GIT_SSL_CAINFO would break git at every host if a jail hid the file.
// The Node hook does the same for a git whose parent has removed the GIT_ variables.
const GitEnv = "HEXR_HOOKS_GIT"

// GitSettings returns JSON with git's CA file, and the HOST:PORT of each secret's services. It returns "" if that is too long.
func GitSettings(caFile string, servicesByPath map[string][]string) string {
	settings, err := json.Marshal(map[string]any{"ca": caFile, "services": servicesByPath})
	if err != nil || len(settings) > maxSettings {
		return ""
	}
	return string(settings)
}
