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
	first, err := First(ctx, c, client.ListOptions{Prefix: path, Scope: scope})
	if first.GetPath() != path || first.GetDestroyed() {
		return nil, err
	}
	return first, err
}

// UnlessFields returns random, unless that would replace a secret's fields. An agent then gets a generator that refuses, so that it
// can still resume a staged value. Any other caller is refused at once, because taking the lease would discard that value.
// callerFlags end the recommended command.
func UnlessFields(ctx context.Context, c *client.Client, old *hexrv1.SecretInfo, callerFlags string, random client.Generator) (client.Generator, error) {
	if random == nil || !old.GetObject() {
		return random, nil
	}
	refusal := fmt.Errorf("%w: %s has fields, and a random value would replace all of them. To keep separate fields, import them again. "+
		"To store a file as a single value, run `hexrd rotate %[2]s --file FILE --scope '%s'%s`",
		client.ErrPrecondition, old.GetPath(), old.GetScope(), callerFlags)
	if who, err := WhoAmI(ctx, c); err != nil || who.GetClass() != "agent" {
		return nil, cmp.Or(err, refusal)
	}
	return func(context.Context) ([]byte, error) { return nil, refusal }, nil
}

// InheritedBinding returns the binding that a provisioner's put would inherit from a secret at path, even a deleted one, in a full
// scope or a broader one. It returns nil for an agent, and after an error, which leaves the binding to the cluster.
func InheritedBinding(ctx context.Context, c *client.Client, path, scope string) *hexrv1.Binding {
	if who, _ := WhoAmI(ctx, c); who.GetClass() != "provisioner" || scope == "" {
		return nil
	}
	for _, scope := range ScopeAndBroader(scope) {
		s, err := First(ctx, c, client.ListOptions{Prefix: path, Scope: scope, IncludeDeleted: true})
		if err != nil || s.GetPath() == path && DecidesBinding(s) {
			return s.GetBinding()
		}
	}
	return nil
}

// DecidesBinding reports whether a put in a secret's scope, or in a narrower one, inherits that secret's binding or its lack of one.
func DecidesBinding(s *hexrv1.SecretInfo) bool {
	return s.GetBinding() != nil || IsLive(s) && s.GetByProvisioner()
}
