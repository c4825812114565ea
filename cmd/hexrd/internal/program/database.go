package program

import (
	"slices"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/targets"
	"github.com/hexrdev/hexrd/internal/pgurl"
)

// openDatabases gives the front a port for PostgreSQL, if the program has a brokered database.
func (f *front) openDatabases() (err error) {
	if slices.ContainsFunc(f.roles.brokered(), func(s *hexrv1.SecretInfo) bool { return targets.Database(s.GetBinding()) != nil }) {
		f.Postgres, err = f.life.listen()
	}
	return err
}

// databaseURLs returns the URLs that lead to the front, by variable. suffix follows each placeholder, and names a role.
func (f *front) databaseURLs(secrets agentSecrets, suffix string) map[string]string {
	vars := map[string]string{}
	for name, path := range secrets.chosen {
		if t := targets.Database(secrets.all[path].GetBinding()); t != nil {
			vars[name] = pgurl.Local(t, f.Postgres.Addr().String(), f.Key+"."+broker.Placeholder(path)+suffix)
		}
	}
	return vars
}
