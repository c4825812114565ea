package program

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/internal/durable"
)

// renew writes the files of one secret, or removes them where there is none, or none that the agent may read any more.
func (f *Files) renew(ctx context.Context, path string) error {
	files := f.byPath[path]
	if len(files) == 0 {
		return nil
	}
	secret, err := getForFile(ctx, f.client, path)
	if err == nil && f.scopes != nil && secret.Scope != f.scopes[path] { // one role has got its own secret since the start
		err = client.ErrNotFound
	}
	switch {
	case err == nil, errors.Is(err, client.ErrNotFound):
	case !f.starting() && slices.Contains([]string{"BROKERED", "CLOUD_ROLE", "DENIED"}, calls.Reason(err)):
		_, _ = fmt.Fprintf(f.log, "hexrd: %s: %v\n", path, err)
	default:
		return fmt.Errorf("%s: %w", path, err)
	}
	if err != nil {
		return f.withdraw(files)
	}
	for _, file := range files {
		err := durable.WriteFile(file, secret.Reveal())
		if err == nil {
			f.made[file], _ = os.Stat(file) // nil if the program has removed it already
		}
		if err := f.settle(file, err); err != nil {
			return err
		}
	}
	return nil
}

// withdraw removes the files of a secret that the agent can't read now.
func (f *Files) withdraw(files []string) error {
	if f.starting() {
		return fmt.Errorf("--file %s: the secret is %w. Use a path from `hexrd list` after the =", files[0], client.ErrNotFound)
	}
	for _, file := range files {
		if err := os.Remove(file); err == nil || errors.Is(err, os.ErrNotExist) {
			_, _ = fmt.Fprintf(f.log, "hexrd: the secret for %s no longer exists\n", file)
			delete(f.stale, file)
		} else if err := f.settle(file, err); err != nil {
			return err
		}
	}
	return nil
}

// settle takes the result of writing or removing a file. Before all files were written once, it returns that error. Later, one
// file's trouble must not hold up the others. So settle tells the user once, and leaves the file to retryStale.
func (f *Files) settle(file string, err error) error {
	switch {
	case !f.written():
		return err
	case err != nil && !f.stale[file]:
		_, _ = fmt.Fprintf(f.log, "hexrd: cannot update %s for now: %v\n", file, err)
		f.stale[file] = true
	case err == nil && f.stale[file]:
		_, _ = fmt.Fprintf(f.log, "hexrd: %s is current again\n", file)
		delete(f.stale, file)
	}
	return nil
}

// retryStale renews the secrets that have a stale file, at most once in filesPause.
func (f *Files) retryStale(ctx context.Context) error {
	if len(f.stale) == 0 || time.Since(f.retried) < filesPause {
		return nil
	}
	f.retried = time.Now()
	for path, files := range f.byPath {
		if !slices.ContainsFunc(files, func(file string) bool { return f.stale[file] }) {
			continue
		}
		if err := f.renew(ctx, path); err != nil {
			return err
		}
	}
	return nil
}

// remove deletes the files, except those that the program's next run has replaced meanwhile.
func (f *Files) remove() {
	for file, written := range f.made {
		if now, err := os.Stat(file); err == nil && os.SameFile(now, written) {
			_ = os.Remove(file)
		}
	}
}
