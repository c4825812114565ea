package program

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"google.golang.org/grpc/codes"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker"
	"github.com/hexrdev/hexrd/client"
)

// rolesEnv names a JSON file with each role's placeholders, by SPIFFE ID and variable. The Python SDK reads it. They are not in
// the environment, where a tool that prints it would show them to another role's model.
const rolesEnv = "HEXR_ROLES"

var errNoRole = &client.Error{Code: codes.PermissionDenied, Reason: "NO_ROLE",
	Message: "the program's roles do not share this key, and a placeholder from the environment belongs to none of them. Inside @hexr_agent(role=...), " +
		"pass api_key=hexr.vault.provider(NAME)(), which also returns a database's URL"}

// routeRoles gives each role placeholders with a random tag, which tells the front whose token to send. A placeholder without
// a tag works only for a key that all roles share. Its requests are those of the role main, or else of the first.
func (a *Access) routeRoles(ctx context.Context, cfg *Config, front *broker.FrontConfig, base string) (err error) {
	rs := a.roles
	front.Roles = map[string]broker.FrontConfig{}
	warn := sync.OnceFunc(func() {
		cfg.say("requests with a placeholder from the environment are audited as %s, whichever role sends them. "+
			"Use hexr.vault.provider inside each role", rs[0].id.Path)
	})
	front.Allow = func(path string) error {
		if !rs.share(path) {
			return errNoRole
		}
		if rs.main() == nil {
			warn()
		}
		return nil
	}
	front.Scope = rs.sharedScope
	all := cfg.roleVariables(rs, front, base)
	var private []string
	placeholders := map[string]map[string]string{}
	for i, r := range rs {
		tag := strings.ToLower(rand.Text())
		own := databaseURLs(front, r.secrets, "~~"+tag)
		if front.Roles[tag], err = cfg.frontFor(ctx, r); err != nil {
			return err
		}
		placeholders["spiffe://"+r.id.TrustDomain+r.id.Path] = own
		for name, value := range all[i] {
			if strings.HasPrefix(value, hexrv1.PlaceholderMark) {
				own[name] = value + "~~" + tag
			}
			if own[name] != "" && slices.ContainsFunc(all, func(other map[string]string) bool { return other[name] != value }) {
				private = append(private, name)
			} else {
				a.vars[name] = value
			}
		}
	}
	if disinherit(private...); len(private) > 0 {
		slices.Sort(private)
		cfg.say("the roles do not share %s: a role gets its own placeholder from hexr.vault.provider", ShortList(slices.Compact(private)))
	}
	return a.writePlaceholders(placeholders)
}

// roleVariables returns the frontVariables of each role. It prints a warning once, even if it applies to several roles.
func (cfg *Config) roleVariables(rs roles, front *broker.FrontConfig, base string) (all []map[string]string) {
	var warnings strings.Builder
	buffered := *cfg
	buffered.Log = &warnings
	for _, r := range rs {
		all = append(all, buffered.frontVariables(front, base, r.secrets))
	}
	for _, line := range slices.Compact(slices.Sorted(strings.Lines(warnings.String()))) {
		_, _ = io.WriteString(cfg.Log, line)
	}
	return all
}

func (a *Access) writePlaceholders(placeholders map[string]map[string]string) error {
	dir, err := a.life.privateDir()
	if err != nil {
		return err
	}
	data, err := json.Marshal(placeholders)
	if err != nil {
		return err
	}
	a.vars[rolesEnv] = filepath.Join(dir, "roles.json")
	return os.WriteFile(a.vars[rolesEnv], data, 0o600)
}
