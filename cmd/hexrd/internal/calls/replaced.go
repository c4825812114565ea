package calls

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
)

// Replaced returns the metadata of the live version that a write to this path and scope would replace. It returns nil if there is
// none, or if the caller is an agent that may not see the scope: main can write another role's secrets, but not list them.
func Replaced(ctx context.Context, c *client.Client, path, scope string) (*hexrv1.SecretInfo, error) {
	who, err := WhoAmI(ctx, c)
	if err != nil {
		return nil, err
	}
	if who.GetClass() == "agent" {
		if !strings.Contains(scope, "/") { // without a scope, a read searches several, but a write goes to the agent's
			scope = strings.TrimSuffix(hexrv1.SplitID(who.GetTakenFor()).Scope(), "*") + cmp.Or(scope, "*")
		}
		if !slices.Contains(who.GetScopes(), scope) {
			return nil, nil
		}
	}
	// Describe would leave a refusal in the audit for every new secret. A path sorts before all others that start with it.
	first, err := Patiently(ctx, func() (*hexrv1.SecretInfo, error) {
		for s, err := range c.List(ctx, client.ListOptions{Prefix: path, Scope: scope, PageSize: 1}) {
			return s, err
		}
		return nil, nil
	})
	if first.GetPath() != path || first.GetDestroyed() {
		return nil, err
	}
	return first, err
}

// UnlessFields returns a generator that refuses to replace a secret's fields with a random value. A rotation that resumes a staged
// value calls no generator, so it can still finish. callerFlags end each recommended command.
func UnlessFields(c *client.Client, path, scope, callerFlags string, random client.Generator) client.Generator {
	return func(ctx context.Context) ([]byte, error) {
		old, err := Replaced(ctx, c, path, scope)
		if err != nil {
			return nil, err
		}
		if old.GetObject() {
			return nil, fmt.Errorf("%w: %s has fields, and a random value would replace all of them. "+
				"To store a file as a single value, run `hexrd rotate %[2]s --file FILE %[3]s`. "+
				"To keep separate fields, write all of them to a file as {%[2]q: {...}}, and run `hexrd import --from json FILE --replace %[3]s`",
				client.ErrPrecondition, path, "--scope '"+old.GetScope()+"'"+callerFlags)
		}
		return random(ctx)
	}
}
