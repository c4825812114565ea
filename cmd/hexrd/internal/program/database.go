package program

import (
	"context"
	"net"
	"slices"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker"
	"github.com/hexrdev/hexrd/internal/pgurl"
)

// databaseOf returns the database that a program's URL names, or nil if the binding is not for PostgreSQL.
func databaseOf(b *hexrv1.Binding) *hexrv1.Target {
	if all := b.GetTargets(); len(all) > 0 && all[0].GetPlace() == hexrv1.Place_POSTGRES {
		return all[0]
	}
	return nil
}

// openDatabases gives the front a port for PostgreSQL, if the program has a brokered database.
func (a *Access) openDatabases(ctx context.Context, front *broker.FrontConfig) error {
	if !slices.ContainsFunc(a.roles.brokered(), func(s *hexrv1.SecretInfo) bool { return databaseOf(s.GetBinding()) != nil }) {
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
		if t := databaseOf(secrets.all[path].GetBinding()); t != nil {
			vars[name] = pgurl.Local(t, front.Postgres.Addr().String(), front.Key+"."+broker.Placeholder(path)+suffix)
		}
	}
	return vars
}
