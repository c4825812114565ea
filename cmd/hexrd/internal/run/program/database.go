package program

import (
	"cmp"
	"path/filepath"
	"slices"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/internal/pgurl"
	"github.com/hexrdev/hexrd/internal/textfile"
)

const (
	libpqCAEnv = "PGSSLROOTCERT"
	nodeCAEnv  = "NODE_EXTRA_CA_CERTS"
)

// openDatabases gives the front a port for PostgreSQL, if the program has a brokered database.
func (f *front) openDatabases() (err error) {
	if !slices.ContainsFunc(f.roles.brokered(), func(s *hexrv1.SecretInfo) bool { return targets.Database(s.GetBinding()) != nil }) {
		return nil
	}
	if f.Postgres, err = f.listen(f.opts.Lasting.Postgres); err != nil {
		return err
	}
	key, err := f.opts.Lasting.key("database port")
	if err == nil {
		f.PostgresTLS, f.databaseCert, err = portTLS(f.opts.Lasting.Bridge, key)
	}
	return err
}

// contradictions are libpq's variables that can keep a client from the local port, whatever its URL says. They are replaced rather
// than removed, or a program that loads its .env would set them again.
var contradictions = []struct{ name, value, replacement string }{ // an empty value stands for all
	{"PGCHANNELBINDING", "require", "prefer"},
	{"PGGSSENCMODE", "require", "prefer"},
	{"PGSSLCERTMODE", "require", "allow"},
	{"PGSSLNEGOTIATION", "direct", "postgres"},
	{"PGREQUIREAUTH", "", "scram-sha-256,password"}, // an empty list would allow no method
	{"PGHOSTADDR", "", ""},
}

// suitDatabaseClients adapts the variables of clients that are set up for a managed database. It leaves alone a program without
// a database's URL: its connections are all direct.
func (f *front) suitDatabaseClients() {
	if !slices.ContainsFunc(f.roles, func(r *role) bool { return len(f.databaseURLs(r.secrets, "")) > 0 }) {
		return
	}
	for _, c := range contradictions {
		if given := f.given(c.name); given != "" && (c.value == "" || c.value == given) {
			f.Vars[c.name] = c.replacement
			f.Say("the program gets %s=%q, which the broker's local port needs. For a direct connection, put your setting in its URL", c.name, c.replacement)
		}
	}
	if !f.opts.Proxy.Proxies() { // or else it is among the proxy's
		f.trustDatabasePort(nodeCAEnv, readCertificates(f.given(nodeCAEnv)))
	}
	// Once libpq has any CA, it verifies even with sslmode=require. A first one would break direct connections.
	file := cmp.Or(f.caFile(libpqCAEnv), filepath.Join(f.caFile("HOME"), ".postgresql", "root.crt"))
	if f.given(libpqCAEnv) == "system" {
		f.Vars["PGSSLMODE"] = cmp.Or(f.given("PGSSLMODE"), "verify-full") // which "system" implies
		system, _ := newRoots(f.caFile).of(opensslCAEnv)
		f.trustDatabasePort(libpqCAEnv, system)
	} else if before := readCertificates(file); before != nil || f.opts.Confined && f.given(libpqCAEnv) != "" {
		f.trustDatabasePort(libpqCAEnv, before)
	}
}

// trustDatabasePort points a variable at the CAs that it had, plus the port's certificate. Most clients don't verify, so a read-only
// file system does not stop the run.
func (f *front) trustDatabasePort(name string, before []byte) {
	file, err := f.writeCertificates(name+".pem", before)
	if err != nil {
		f.Say("warning: clients that use %s can't verify the local database port: %v", name, err)
		return
	}
	f.Vars[name] = file
}

func readCertificates(file string) []byte {
	text, _ := textfile.ReadRegular(file) // clients also continue without it
	return certificatesIn(text)
}

// databaseURLs returns the URLs that lead to the front, by variable. suffix follows each placeholder, and names a role.
func (f *front) databaseURLs(secrets agentSecrets, suffix string) map[string]string {
	vars := map[string]string{}
	for name, path := range secrets.chosen {
		if t := targets.Database(secrets.all[path].GetBinding()); t != nil {
			vars[name] = pgurl.Local(t, f.Postgres.Addr().String(), f.Key+"."+wire.Placeholder(path)+suffix)
		}
	}
	return vars
}
