package importer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/hexrdev/hexrd/internal/kvdata"
)

// kvMount is a KV engine of version 1 or 2, as Vault describes it.
type kvMount struct {
	vault      *vaultClient
	Path, Type string
	Options    struct{ Version string }
}

// ReadVault reads the current version of every secret at or below MOUNT/PATH. Entries have their path within the mount.
// It calls progress concurrently, with the number of secrets read so far.
func ReadVault(ctx context.Context, from string, progress func(read int)) ([]Entry, error) {
	v, err := openVault()
	if err != nil {
		return nil, err
	}
	defer v.http.CloseIdleConnections()
	m, from := &kvMount{vault: v}, strings.TrimLeft(from, "/")
	if err := v.get(ctx, "sys/internal/ui/mounts/"+from, "", m); errors.Is(err, errForbidden) {
		return nil, fmt.Errorf("%w, and that the mount exists", err)
	} else if err != nil {
		return nil, err
	}
	if m.Type != "kv" && m.Type != "generic" { // reading from another engine could create credentials
		return nil, fmt.Errorf("the mount's type is %q, and only KV engines can be imported", m.Type)
	}
	if !strings.HasPrefix(from+"/", m.Path) {
		return nil, errors.New("start the path with the mount, and put a namespace in VAULT_NAMESPACE")
	}
	root := from[min(len(m.Path), len(from)):]
	if isFolder(root) {
		return m.walk(ctx, []string{root}, progress)
	}
	// The name may be a secret's, a folder's or both, and a policy may grant only one of them.
	entries, err := m.walk(ctx, []string{root, root + "/"}, progress)
	if slices.ContainsFunc(entries, func(e Entry) bool { return e.Fields != nil }) {
		entries = slices.DeleteFunc(entries, func(e Entry) bool { return e.Path == root && e.Skipped != "" })
		for i, e := range entries {
			if e.Err != nil && strings.TrimSuffix(e.Path, "/") == root {
				entries[i] = Entry{Path: e.Path, Skipped: "the token may not see whether it exists"}
			}
		}
	}
	return entries, err
}

func isFolder(path string) bool { return path == "" || strings.HasSuffix(path, "/") }

// walk visits paths and everything below them, one level of the tree at a time.
func (m *kvMount) walk(ctx context.Context, paths []string, progress func(int)) (entries []Entry, _ error) {
	var read atomic.Int64
	for len(paths) > 0 {
		found, below := make([][]Entry, len(paths)), make([][]string, len(paths))
		group, ctx := errgroup.WithContext(ctx)
		group.SetLimit(vaultReaders)
		for i, path := range paths {
			group.Go(func() (err error) {
				if isFolder(path) {
					below[i], err = m.list(ctx, path)
				} else {
					found[i], err = m.read(ctx, path)
				}
				if path != "" && (errors.Is(err, errForbidden) || errors.Is(err, ErrPath) || errors.Is(err, errVaultAnswer)) {
					found[i], err = []Entry{{Path: path, Err: err}}, nil
				}
				progress(int(read.Add(int64(len(found[i])))))
				return err
			})
		}
		if err := group.Wait(); err != nil {
			return nil, err
		}
		entries, paths = append(entries, slices.Concat(found...)...), slices.Concat(below...)
	}
	return entries, nil
}

func (m *kvMount) list(ctx context.Context, folder string) (paths []string, _ error) {
	if len(folder) > maxPath || strings.Contains("/"+folder, "//") { // Vault would redirect to another folder
		return nil, ErrPath
	}
	route := m.Path
	if m.Options.Version == "2" {
		route += "metadata/"
	}
	var listing struct{ Keys []string }
	if err := m.vault.get(ctx, route+folder, "list=true", &listing); err != nil && !errors.Is(err, errMissing) {
		return nil, err
	}
	for _, key := range listing.Keys {
		if key != "" {
			paths = append(paths, folder+key)
		}
	}
	return paths, nil
}

func (m *kvMount) read(ctx context.Context, path string) (_ []Entry, err error) {
	var secret struct {
		Data     kvdata.Data
		Metadata struct {
			Custom map[string]string `json:"custom_metadata"`
		}
	}
	if m.Options.Version == "2" {
		err = m.vault.get(ctx, m.Path+"data/"+path, "", &secret)
	} else {
		err = m.vault.get(ctx, m.Path+path, "", &secret.Data)
	}
	if errors.Is(err, errMissing) || err == nil && secret.Data == nil {
		return []Entry{{Path: path, Skipped: "it has no current version in Vault"}}, nil
	}
	return []Entry{{Path: path, Fields: secret.Data, Labels: secret.Metadata.Custom}}, err
}
