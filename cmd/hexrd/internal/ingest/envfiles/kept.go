package envfiles

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/quarantine"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// chunkSize is the default of value_max_bytes.
const chunkSize = 64 << 10

// Kept holds each of an agent's rewritten files as its last import left it. A file is a series of secrets in dev.FilesTenant, which
// ends with one that is shorter than chunkSize. No program of the agent can read or change them.
type Kept struct{ c *client.Client }

// OpenKept connects to the dev cluster for TENANT/AGENT. The caller must close the result.
func OpenKept(ctx context.Context, devDir, agent string) (Kept, error) {
	c, err := dev.Dial(ctx, devDir, "/agent/"+dev.FilesTenant+"/"+fmt.Sprintf("%.16x", sha256.Sum256([]byte(agent)))+"/main")
	return Kept{c}, err
}

// Close disconnects.
func (k Kept) Close() { _ = k.c.Close() }

func chunkPath(name string, n int) string {
	return fmt.Sprintf("%x/%d", sha256.Sum256([]byte(name)), n)
}

// Get returns the bytes of a file, by its name in the project. The error is a client.ErrNotFound if there are none.
func (k Kept) Get(ctx context.Context, name string) (data []byte, _ error) {
	for n := 0; len(data) == n*chunkSize; n++ {
		chunk, err := calls.Patiently(ctx, func() (client.Secret, error) { return k.c.Get(ctx, chunkPath(name, n)) })
		if err != nil {
			return nil, err
		}
		data = append(data, chunk.Text()...)
	}
	return data, nil
}

// Put keeps the bytes of a file, and destroys the earlier ones. They may have a key that was still readable then.
func (k Kept) Put(ctx context.Context, name string, data []byte) error {
	before, err := k.Get(ctx, name)
	if err == nil && bytes.Equal(before, data) {
		return nil
	}
	last := len(data) / chunkSize
	for n := range last + 1 {
		path := chunkPath(name, n)
		put, err := k.c.Put(ctx, path, data[n*chunkSize:min(len(data), (n+1)*chunkSize)], client.PutOptions{})
		if err == nil && put.GetVersion() > 1 {
			err = k.destroy(ctx, path, put.GetVersion()-1)
		}
		if err != nil {
			return err
		}
	}
	for n := last + 1; n <= len(before)/chunkSize; n++ {
		if err := k.destroy(ctx, chunkPath(name, n), 0); err != nil {
			return err
		}
	}
	return nil
}

func (k Kept) destroy(ctx context.Context, path string, version uint64) error {
	if _, err := k.c.Destroy(ctx, path, "", version); !errors.Is(err, client.ErrNotFound) {
		return err
	}
	return nil
}

// ReadKept is Read for the files as their last imports left them.
func ReadKept(ctx context.Context, devDir string, p devproject.Project, inherited environ.List) (*Files, error) {
	if len(p.Rewritten) == 0 {
		return &Files{Project: p}, nil
	}
	kept, err := OpenKept(ctx, devDir, p.Agent)
	if err != nil {
		return nil, err
	}
	defer kept.Close()
	return read(p, inherited, func(name string) ([]byte, error) {
		data, err := kept.Get(ctx, name)
		if errors.Is(err, client.ErrNotFound) {
			return nil, fs.ErrNotExist
		}
		if err != nil {
			return nil, fmt.Errorf("read the dev cluster's copy of %s: %w", hexrv1.Printable(name), err)
		}
		return textfile.Decode(data)
	})
}

// Distrust is for a program that runs outside the sandbox. If a sandboxed program of the agent could have edited the files, it fills
// in Unreviewed.
func (f *Files) Distrust(ctx context.Context, devDir string) error {
	if len(f.Project.Rewritten) == 0 || !quarantine.IsMarked(devDir, f.Project.Agent) {
		return nil
	}
	reviewed, err := ReadKept(ctx, devDir, f.Project, f.Shell)
	if err != nil {
		return err
	}
	for _, v := range f.Variables() {
		if value, set := reviewed.Lookup(v.Name); !set || value != v.Value {
			f.Unreviewed = append(f.Unreviewed, v.Name)
		}
	}
	return nil
}
