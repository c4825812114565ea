package importer

import (
	"fmt"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/dotenv"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
)

// Dotenv is the content of the files of `hexrd run --import`.
type Dotenv struct {
	paths        []string
	env          *dotenv.Env
	commented    map[string]*hexrv1.Binding // what `# hexrd:` comments ask for, by variable
	allowedHosts []string                   // by the user, who may not have written the files
}

// ReadDotenv reads .env files, of which the later ones win. It returns nil if there are none.
func ReadDotenv(paths, allowedHosts []string) (*Dotenv, error) {
	switch {
	case len(paths) == 0 && len(allowedHosts) > 0:
		return nil, exit.Usagef("--allow-host requires --import")
	case len(paths) == 0:
		return nil, nil
	case slices.Contains(paths, "--"):
		return nil, exit.Usagef("--import needs a file, such as .env")
	}
	env, err := dotenv.Read(paths...)
	if err != nil {
		return nil, nothingImported(err)
	}
	d := &Dotenv{paths: paths, env: env, commented: map[string]*hexrv1.Binding{}}
	for _, host := range allowedHosts {
		if host = strings.TrimSuffix(strings.ToLower(host), "."); !targets.IsHost(host) {
			return nil, exit.Usagef("--allow-host: use a full DNS name without a scheme or a port, such as llm.example.com")
		}
		d.allowedHosts = append(d.allowedHosts, host)
	}
	for _, v := range env.Variables() {
		if v.Flags == "" {
			continue
		}
		if d.commented[v.Name], err = targets.FromComment(v.Flags); err != nil {
			return nil, nothingImported(fmt.Errorf("%s: the comment above %s: %w", v.At, v.Name, err))
		}
	}
	return d, nil
}

func (d *Dotenv) allows(host string) bool { return slices.Contains(d.allowedHosts, host) }

func nothingImported(err error) error { return exit.Usagef("%w. Nothing was imported", err) }
