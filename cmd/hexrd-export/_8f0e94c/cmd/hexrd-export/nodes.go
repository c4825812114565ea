package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/hexrdev/hexrd/node"
	"github.com/hexrdev/hexrd/seal"
)

// oldNode is the data directory of a stopped node. It is only ever read.
type oldNode struct {
	dir     string
	wrapper seal.Wrapper
	keys    *seal.Keyring
}

// openNodes locks the directories until this process exits, and opens their keyrings. All must belong to one cluster.
func openNodes(ctx context.Context, dirs, keyFiles []string) (nodes []oldNode, err error) {
	var wrappers []seal.Wrapper
	for _, file := range keyFiles {
		w, err := seal.OpenFileWrapper(file)
		if err != nil {
			return nil, err
		}
		wrappers = append(wrappers, w)
	}
	for _, dir := range dirs {
		n, err := openNode(ctx, dir, wrappers)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", dir, err)
		}
		if nodes = append(nodes, n); n.keys.ClusterID() != nodes[0].keys.ClusterID() {
			return nil, fmt.Errorf("%s and %s belong to different clusters", nodes[0].dir, dir)
		}
	}
	return nodes, nil
}

func openNode(ctx context.Context, dir string, wrappers []seal.Wrapper) (oldNode, error) {
	if _, err := os.Stat(filepath.Join(dir, "raft", "log-store")); err != nil {
		return oldNode{}, fmt.Errorf("not a data directory of hexrd 8f0e94c: %w", err)
	}
	if err := lock(dir); err != nil {
		return oldNode{}, err
	}
	for _, w := range wrappers {
		keys, err := seal.LoadKeyring(ctx, filepath.Join(dir, "keyring"), w, [16]byte{})
		if !errors.Is(err, seal.ErrWrongWrapper) {
			return oldNode{dir, w, keys}, err
		}
	}
	return oldNode{}, errors.New("none of --old-keys opens its keyring: add this node's wrapper key")
}

// lock takes a shared lock on the file that a running node locks exclusively. That also keeps the node from starting meanwhile.
func lock(dir string) error {
	fd, err := unix.Open(filepath.Join(dir, "raft", "stable.db"), unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("open raft/stable.db: %w", err)
	}
	if err = unix.Flock(fd, unix.LOCK_SH|unix.LOCK_NB); errors.Is(err, unix.EWOULDBLOCK) {
		return errors.New("its node is running: stop all nodes first")
	}
	return err
}

// is reports whether the directory belongs to the node with that ID, to which its audit key is bound.
func (n oldNode) is(ctx context.Context, id string) bool {
	_, err := seal.LoadWrapped(ctx, filepath.Join(n.dir, "audit-key"), n.wrapper, []byte("hexrd audit key 1 "+id))
	return err == nil
}

// requireMajority fails unless most voters are among the nodes. Only then does the most advanced one have every acknowledged write.
func requireMajority(ctx context.Context, nodes []oldNode, servers []node.Server) error {
	voters := slices.DeleteFunc(slices.Clone(servers), func(s node.Server) bool { return !s.Voter })
	var missing []string
	for _, voter := range voters {
		if !slices.ContainsFunc(nodes, func(n oldNode) bool { return n.is(ctx, voter.ID) }) {
			missing = append(missing, voter.ID)
		}
	}
	if given := len(voters) - len(missing); given <= len(voters)/2 {
		return fmt.Errorf("these directories belong to %d of %d voters, so they may lack acknowledged writes: add those of %s, "+
			"or use --allow-minority if they are lost", given, len(voters), strings.Join(missing, ", "))
	}
	return nil
}
