package main

import (
	"context"
	"os"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
)

// tryLogin logs in to a database as `hexrd broker` would if it were started here, with this process's HEXRD_ variables.
func tryLogin(ctx context.Context, t *hexrv1.Target, value client.Value) error {
	upstream, err := devUpstream()
	if err != nil {
		return err
	}
	if service, set := os.LookupEnv("PGSERVICE"); set { // as in runBroker, but the program still inherits it
		_ = os.Unsetenv("PGSERVICE")
		defer func() { _ = os.Setenv("PGSERVICE", service) }()
	}
	return upstream.TryLogin(ctx, t, value)
}
