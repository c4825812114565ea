package envfiles

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/dotenv"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/notice"
	"github.com/hexrdev/hexrd/internal/bounded"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/internal/pgurl"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// restorer puts one agent's keys back into its files.
type restorer struct {
	project devproject.Project
	reader  *Reader
	kept    Kept
	stored  calls.Stored
	keys    map[string]string // by path, those that it has read
	log     *notice.Log
}

// Restore writes the current keys over the placeholders in a project's rewritten files. It writes a missing file again, as its last
// import left it. A placeholder stays if its key was destroyed, deleted or replaced.
func Restore(ctx context.Context, devDir string, p devproject.Project, log *notice.Log) (err error) {
	lock, err := Lock(ctx, devDir)
	if err != nil {
		return err
	}
	defer func() { _ = lock.Close() }()
	r := restorer{project: p, keys: map[string]string{}, log: log}
	if r.reader, err = OpenReader(ctx, devDir, p.Agent+"/"+dev.RestoreBroker, dev.RestoreBroker); err != nil {
		return err
	}
	defer r.reader.Close()
	if r.kept, err = OpenKept(ctx, devDir, p.Agent); err != nil {
		return err
	}
	defer r.kept.Close()
	if r.stored, err = calls.ReadStored(ctx, r.reader.Agent); err != nil {
		return err
	}
	for _, name := range p.Rewritten {
		if failure := r.restore(ctx, name); failure != nil {
			err = errors.Join(err, fmt.Errorf("%s was not restored: %w", hexrv1.Printable(name), failure))
		}
	}
	r.sayOtherKeys()
	return err
}

func (r restorer) restore(ctx context.Context, name string) error {
	file := filepath.Join(r.project.Path(), name)
	if info, err := os.Lstat(file); err == nil && !info.Mode().IsRegular() || dev.RealPath(filepath.Dir(file)) != filepath.Dir(file) {
		return errors.New("it is no longer a regular file of this project, so the keys could end up elsewhere") // a program may have linked it
	}
	before, err := bounded.ReadFile(file, textfile.MaxSize)
	missing := errors.Is(err, fs.ErrNotExist)
	if missing {
		if before, err = r.kept.Get(ctx, name); errors.Is(err, client.ErrNotFound) {
			return errors.New("it is gone, and the dev cluster has no copy. Write NAME=hexr~NAME into it for each key, and try again")
		}
	}
	if err != nil {
		return err
	}
	after, err := r.withKeys(ctx, name, before)
	switch {
	case err != nil:
		return err
	case missing:
		err = durable.Create(file, bytes.NewReader(after))
		name += ", which was gone and now is as of its last import"
	case bytes.Equal(before, after):
		return nil
	default:
		err = Replace(file, before, after)
	}
	if err == nil {
		r.log.Say("restored %s", hexrv1.Printable(name))
	}
	return err
}

// withKeys returns the bytes of a file with its keys, and without hexrd's markers.
func (r restorer) withKeys(ctx context.Context, name string, data []byte) ([]byte, error) {
	env := dotenv.Env{Loading: true}
	text, err := textfile.Decode(data)
	if err == nil {
		err = env.Parse(name, text)
	}
	if err != nil {
		return nil, err
	}
	var failure error
	after, err := env.Rewrite(name, data, func(part dotenv.Part) dotenv.Part {
		part.Prefix, part.Text = "", Secrets(r.stored.All).ReplacePlaceholders(part.Text, func(p Placeholder) string {
			key, err := r.keyFor(ctx, part, p)
			switch failure = cmp.Or(failure, err); {
			case key != "" || err != nil:
			case part.Active && p.Key == nil && Secrets(r.stored.All).IsHidden(p.Name):
				r.log.Say("%s, and then repeat this command", Stale(part, p, (&Files{Project: r.project}).ImportCommand("--replace")))
			case p.Key == nil && r.stored.All[p.Name].GetVersion() > 1:
				r.log.Say("%s: the placeholder for %s stays, because its key was replaced. `hexrd rollback %[2]s` brings back the one before", part.At, p.Name)
			default:
				r.log.Say("%s: the placeholder for %s stays, because the dev cluster has no such key, or only one that was destroyed or deleted", part.At, p.Name)
			}
			return part.Escape(key)
		})
		return part
	})
	return after, cmp.Or(failure, err)
}

// keyFor returns what a placeholder stands for, or "".
func (r restorer) keyFor(ctx context.Context, part dotenv.Part, p Placeholder) (string, error) {
	switch {
	case p.Key == nil && part.Active:
		return r.stored.Plain[p.Name], nil // a put may have made the key readable
	case p.Key == nil:
		return "", nil
	}
	path := p.Key.GetPath()
	if key, read := r.keys[path]; read || p.Key.GetDestroyed() || p.Key.GetRole() != nil {
		return key, nil
	}
	key, err := r.reader.Read(ctx, p.Key)
	if err != nil {
		return "", fmt.Errorf("read %s: %w", path, err)
	}
	if t := targets.Database(p.Key.GetBinding()); t != nil && !pgurl.Is(key) { // a put stores only the password
		u, _ := url.Parse(pgurl.Text(t))
		u.User = url.UserPassword(t.GetName(), key)
		key = u.String()
	}
	r.keys[path] = key
	return key, nil
}

// sayOtherKeys names the hidden keys for which no file has a line.
func (r restorer) sayOtherKeys() {
	files, _ := Read(r.project, nil)
	var others []string
	for _, path := range slices.Sorted(maps.Keys(r.stored.All)) {
		_, hasLine := files.Lookup(path)
		if _, written := r.keys[path]; !written && !hasLine && Secrets(r.stored.All).IsHidden(path) && environ.IsName(path) {
			others = append(others, path)
		}
	}
	if len(others) > 0 {
		r.log.Say("no file has a line for %s. To get such a key, add the line NAME=hexr~NAME, and repeat this command", notice.ShortList(others))
	}
}
