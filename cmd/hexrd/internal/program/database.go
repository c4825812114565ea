package program

import (
	"context"
	"net"
	"slices"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/targets"
	"github.com/hexrdev/hexrd/internal/pgurl"
)

// openDatabases gives the front a port for PostgreSQL, if the program has a brokered database.
func (a *Access) openDatabases(ctx context.Context, front *broker.FrontConfig) error {
	if !slices.ContainsFunc(a.roles.brokered(), func(s *hexrv1.SecretInfo) bool { return targets.Database(s.GetBinding()) != nil }) {
		return nil
	}
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	front.Postgres = l
	context.AfterFunc(a.life.ctx, func() { _ = l.Close() }) // in case the front never starts
	return nil
}

// databaseURLs returns the URLs that lead to the front, by variable. suffix follows each placeholder, and names a role.
func databaseURLs(front *broker.FrontConfig, secrets agentSecrets, suffix string) map[string]string {
	vars := map[string]string{}
	for name, path := range secrets.chosen {
		if t := targets.Database(secrets.all[path].GetBinding()); t != nil {
			vars[name] = pgurl.Local(t, front.Postgres.Addr().String(), front.Key+"."+broker.Placeholder(path)+suffix)
		}
	}
	return vars
}
