package importer

import (
	"cmp"
	"context"
	"fmt"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/dotenv"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/upstream"
	"github.com/hexrdev/hexrd/internal/pgurl"
)

// isDatabase reports whether an imported variable is a PostgreSQL URL, or replaces a hidden one.
func isDatabase(value string, before *hexrv1.Binding) bool {
	return targets.Database(before) != nil || before == nil && pgurl.Is(value)
}

// bindDatabase returns the binding for a PostgreSQL URL, or else advice. Hiding takes --allow-host, because the broker requires
// verified TLS and may fail to reach a database that the program can reach.
func (p planner) bindDatabase(v dotenv.Variable, before *hexrv1.Binding) (_ *hexrv1.Binding, advice string, _ error) {
	t, err := targets.HideableDatabase(v.Value)
	switch {
	case err != nil && before != nil:
		return nil, "", fmt.Errorf("is hidden, but its new value can't be: %w. To let the program read it, first run %s", err, p.overwriteCommand(v.Name))
	case err != nil:
		return nil, "(" + err.Error() + ")", nil
	case before != nil && pgurl.Text(targets.Database(before)) == pgurl.Text(t): // only the password or the driver's settings differ
		err = p.setTrust(t, v, targets.Database(before))
		return &hexrv1.Binding{Service: pgurl.Service, Targets: append([]*hexrv1.Target{t}, before.GetTargets()[1:]...)}, "", err
	case p.allows(t.GetHost()):
		err = p.setTrust(t, v, nil)
		return &hexrv1.Binding{Service: pgurl.Service, Targets: []*hexrv1.Target{t}}, "", err
	case before != nil:
		return nil, "", bindingChanged(before, "its URL", t.GetHost())
	}
	return nil, p.command(false, t.GetHost()), nil
}

// setTrust gives t the CA that the file names. The CA and password authentication decide who can get the password, so without
// --allow-host the CA stays, and password authentication can only be turned off. A rewritten file loses its URL, so a later
// --allow-host would come too late, and its import is refused instead.
func (p planner) setTrust(t *hexrv1.Target, v dotenv.Variable, before *hexrv1.Target) error {
	var err error
	if t.Ca, err = targets.ReadCA(cmp.Or(pgurl.Parameter(v.Value, "sslrootcert"), p.env.Get("PGSSLROOTCERT")), t.GetHost()); err != nil {
		p.say("warning: %s: %v", v.Name, err)
		t.Ca = before.GetCa()
	}
	changesCA, addsPasswordAuth := t.GetCa() != before.GetCa(), t.GetPasswordAuth() && !before.GetPasswordAuth()
	switch {
	case p.allows(t.GetHost()), !changesCA && !addsPasswordAuth:
		return nil
	case !p.rewrites(v.At):
		p.say("warning: %s keeps its earlier sslrootcert and require_auth. If you trust the file's, run `%s`", v.Name, p.command(false, t.GetHost()))
	case addsPasswordAuth || changesCA && t.GetCa() != "":
		return fmt.Errorf("is hidden, and its URL has a new sslrootcert or require_auth. If you trust the file's, run `%s`", p.command(false, t.GetHost()))
	default:
		p.say("%s keeps its earlier sslrootcert", v.Name)
	}
	t.Ca, t.PasswordAuth = before.GetCa(), t.GetPasswordAuth() && before.GetPasswordAuth()
	return nil
}

// tryLogins tries each hidden URL once, and warns of those that fail. It contacts only the hosts of --allow-host.
func (p planner) tryLogins(ctx context.Context, plan *Plan) {
	results := map[string]error{} // by URL
	for _, e := range plan.Entries {
		t, url := targets.Database(e.binding), string(e.Value)
		if p.prod.DryRun || url == "" || !p.allows(t.GetHost()) {
			continue
		}
		if _, tried := results[url]; !tried {
			results[url] = upstream.TryLogin(ctx, t, client.NewValue([]byte(url)))
		}
		if err := results[url]; err != nil {
			p.say("warning: %s is hidden, but a trial login from this machine failed: %s", e.Path, hexrv1.Printable(err.Error()))
		}
	}
}

// keywordAdvice says how to hide a connection string such as "host=db.acme.com password=pw". It returns "" for other values.
func (p planner) keywordAdvice(value string) string {
	switch host, password := pgurl.Keywords(value); {
	case password == "":
		return ""
	case !targets.IsHost(host):
		return "(" + targets.ErrDatabaseHost.Error() + ")"
	default:
		return "write it as postgresql://ROLE:PASSWORD@HOST/DATABASE, then: " + p.command(false, host)
	}
}
