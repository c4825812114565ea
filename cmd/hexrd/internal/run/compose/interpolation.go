package compose

import (
	"context"
	"os"
	"path/filepath"
	"reflect"
	"slices"

	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/lasting"
)

// A Compose file may use ${NAME} for a variable that an import has commented out. No override file can set that.

// standIns gives those variables placeholders, so that ${NAME:?} loads and the services that use one stand out.
func standIns() (env []string) {
	for _, name := range lasting.CommentedOut() {
		env = append(env, name+"="+wire.Placeholder(name))
	}
	return env
}

// merge returns the project with hexrd's file, and the flags that load it. They name the front's file of those variables only if a
// chosen service would differ without it.
func (o override) merge(ctx context.Context, files files, chosen []string) (_ project, flags []string, _ error) {
	plain, plainErr := load(ctx, fileFlags(files.named))
	if len(standIns()) == 0 {
		return plain, fileFlags(files.named), plainErr
	}
	dotenv := filepath.Join(filepath.Dir(files.users[0]), ".env")
	if _, err := os.Stat(dotenv); err == nil { // the flag replaces this default
		flags = []string{"--env-file", dotenv}
	}
	flags = slices.Concat(flags, []string{"--env-file", o.front.CommentedOutFile()}, fileFlags(files.named))
	filled, err := load(ctx, flags)
	differs := func(name string) bool { return !reflect.DeepEqual(plain.Services[name], filled.Services[name]) }
	if err == nil && plainErr == nil && !slices.ContainsFunc(chosen, differs) {
		return plain, fileFlags(files.named), nil
	}
	if err == nil {
		o.Say("warning: your Compose file uses ${NAME} for a variable that is commented out in .env. It has a value only with the --env-file flags below, so pass them to every Compose command")
	}
	return filled, flags, err
}
