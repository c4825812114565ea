package program

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/internal/sleep"
)

const (
	// A token lasts 15 minutes, and Azure's libraries keep what they read for 10.
	cloudInterval = 4 * time.Minute
	cloudRetry    = 30 * time.Second // after a failure
)

// cloudAccess lets a program call clouds as its agent: it keeps a token for each cloud role in a private folder, where
// the clouds' own libraries find it.
type cloudAccess struct {
	client   *client.Client
	scope    func(path string) string // of a role; empty: any
	dir      string
	files    map[string]string // tokens, by the role's path
	vars     map[string]string
	replaced []string // variables that the program must not have
}

// openCloud gets a first token for each role, so that a program without access doesn't start.
func openCloud(ctx context.Context, life *lifetime, c *client.Client, paths []string, scope func(path string) string) (*cloudAccess, error) {
	dir, err := life.privateDir()
	if err != nil {
		return nil, err
	}
	a := &cloudAccess{client: c, scope: scope, dir: dir, files: map[string]string{}, vars: map[string]string{}}
	providers := map[string]string{}
	for _, path := range paths {
		token, err := a.client.IssueToken(ctx, path, a.scope(path))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		provider := token.Role.GetProvider()
		if other := providers[provider]; other != "" {
			return nil, exit.Usagef("--cloud: %s and %s are both %s roles, but a program can have only one per provider", other, path, provider)
		}
		providers[provider] = path
		a.files[path] = filepath.Join(a.dir, provider+"-token")
		if err := errors.Join(durable.WriteFile(a.files[path], token.Token.Reveal()), a.introduce(token.Role, a.files[path])); err != nil {
			return nil, err
		}
	}
	return a, nil
}

// introduce adds the variables by which the provider's libraries find the token.
func (a *cloudAccess) introduce(role *hexrv1.CloudRole, token string) error {
	library, ok := cloudLibraries[role.GetProvider()]
	if !ok {
		return exit.Usagef("--cloud: the %s libraries cannot read a token from a file: use hexr_llm or a broker", role.GetProvider())
	}
	vars, err := library.variables(role, a.dir, token)
	maps.Copy(a.vars, vars)
	a.replaced = append(a.replaced, library.replaces...)
	return err
}

// renew replaces the tokens until ctx ends. A reader finds the old or the new one, never a part.
func (a *cloudAccess) renew(ctx context.Context, interval time.Duration, log io.Writer) {
	told := false
	for pause := interval; sleep.For(ctx, pause); {
		err := a.renewAll(ctx)
		if err != nil && !told && ctx.Err() == nil {
			_, _ = fmt.Fprintf(log, "hexrd: could not renew the token, so the program's cloud access expires in a few minutes: %v\n", err)
		}
		pause, told = interval, err != nil
		if told {
			pause = min(interval, cloudRetry)
		}
	}
}

func (a *cloudAccess) renewAll(ctx context.Context) (err error) {
	for path, file := range a.files {
		token, issueErr := a.client.IssueToken(ctx, path, a.scope(path))
		if issueErr != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", path, issueErr))
			continue
		}
		err = errors.Join(err, durable.WriteFile(file, token.Token.Reveal()))
	}
	return err
}
