package arena

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// Clone pauses the node, and copies its files to a machine with another address. The clone has the node's identity. It is not
// among the cluster's Members, so the caller starts and kills it.
func (n *Node) Clone(ctx context.Context) (*Node, error) {
	if err := n.Pause(); err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(filepath.Dir(n.dir), n.ID+"-clone")
	if err != nil {
		return nil, err
	}
	clone := &Node{ID: n.ID, c: n.c, dir: dir, workload: n.workload, health: n.health, program: n.c.cfg.Program, args: []string{"start"}}
	err = errors.Join(os.CopyFS(dir, os.DirFS(n.dir)), os.Chmod(filepath.Join(dir, "wrapper.key"), 0o600), os.Remove(clone.LogFile()))
	if err != nil {
		return nil, fmt.Errorf("clone %s: %w", n.ID, err)
	}
	return clone, clone.place(ctx)
}
