package importer

import (
	"errors"
	"fmt"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/dotenv"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/targets"
	"github.com/hexrdev/hexrd/internal/pgurl"
)

// isDatabase reports whether an imported variable is a PostgreSQL URL, or replaces a hidden one.
func isDatabase(value string, before *hexrv1.Binding) bool {
	return targets.Database(before) != nil || before == nil && pgurl.Is(value)
}

// bindDatabase returns the binding for a PostgreSQL URL, or else advice. Hiding takes --allow-host, because the broker requires
// verified TLS and may fail to reach a database that the program can reach.
func (p planner) bindDatabase(v dotenv.Variable, before *hexrv1.Binding) (_ *hexrv1.Binding, advice string, _ error) {
	t, err := hideableDatabase(v.Value)
	switch {
	case err != nil && before != nil:
		return nil, "", fmt.Errorf("is hidden, but its new value can't be: %w. To let the program read it, first run `%s`", err, p.unhideCommand(v.Name))
	case err != nil:
		return nil, "(" + err.Error() + ")", nil
	case before != nil && pgurl.Text(targets.Database(before)) == pgurl.Text(t): // only the password or the driver's settings differ
		return &hexrv1.Binding{Service: pgurl.Service, Targets: append([]*hexrv1.Target{t}, before.GetTargets()[1:]...)}, "", nil
	case p.allows(t.GetHost()):
		return &hexrv1.Binding{Service: pgurl.Service, Targets: []*hexrv1.Target{t}}, "", nil
	case before != nil:
		return nil, "", bindingChanged(before, "its URL", t.GetHost())
	}
	return nil, p.command(p.Proxy, t.GetHost()), nil
}

func hideableDatabase(url string) (*hexrv1.Target, error) {
	t, password, err := pgurl.Parse(url)
	switch {
	case err != nil:
		return nil, err
	case !targets.IsHost(t.GetHost()):
		return nil, errors.New("the broker needs TLS and a full DNS name")
	case password == "":
		return nil, errors.New("the URL has no password")
	}
	return t, nil
}

// holdsCopy reports whether text reveals a hidden value. For a PostgreSQL URL, that is its password. A short password or one such as
// "postgres" appears in unrelated text, so it must be all of the text or another URL's password.
func holdsCopy(text, hidden string) bool {
	if _, password, _ := pgurl.Parse(hidden); password != "" {
		if _, other, _ := pgurl.Parse(text); text == password || other == password || len(password) >= 12 && strings.Contains(text, password) {
			return true
		}
	}
	return strings.Contains(text, hidden)
}
