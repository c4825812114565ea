package envfiles

import (
	"slices"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/dotenv"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/internal/pgurl"
	"github.com/hexrdev/hexrd/internal/presets"
)

// shortestKey is the length below which a value cannot be hidden.
const shortestKey = 8

// SwitchedOff returns the hidden keys that the user has taken out of use, and wants to keep. Their placeholders are in comments or on
// overridden lines. The variable is then unset, or has a value for a local server, such as OPENAI_API_KEY=ollama.
func (s Secrets) SwitchedOff(env *dotenv.Env) (names []string) {
	for _, part := range env.Parts() {
		for _, p := range s.Placeholders(part.Text) {
			if part.Active || p.Key == nil || p.IsInactive() || slices.Contains(names, p.Name) {
				continue
			}
			if _, set := env.Lookup(p.Name); !set || isForLocalServer(p.Name, env.Get) {
				names = append(names, p.Name)
			}
		}
	}
	return names
}

// isForLocalServer reports whether a variable has a dummy key, or a credential for a server that the broker cannot reach.
func isForLocalServer(name string, getenv func(string) string) bool {
	value := getenv(name)
	if dotenv.IsNoKey(value) {
		return false
	}
	if pgurl.Is(value) {
		_, err := targets.HideableDatabase(value)
		return err != nil
	}
	service, _ := presets.Of(name)
	if server := service.OtherServer(getenv); server != "" {
		t, err := targets.ParseURL(presets.ServerURL(getenv(server)))
		if err != nil || !targets.IsHost(t.GetHost()) {
			return true
		}
	}
	return len(value) < shortestKey
}
