package lazyfs

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// filesystem is the mount, in the process that serves it.
type filesystem struct {
	dir, backing string
	gate         *gate
	names        *names
	seed         uint64
	cuts         uint64 // power cuts so far
	server       *fuse.Server

	mu       sync.Mutex
	contents map[uint64]*content // by inode
}

func openFilesystem(dir, backing string, seed uint64) (*filesystem, error) {
	f := &filesystem{dir: dir, backing: backing, gate: newGate(seed), seed: seed, contents: map[uint64]*content{}}
	held := filepath.Join(backing, "held")
	f.names = newNames(held, f.drop)
	for _, d := range []string{f.data(), held} {
		if err := os.MkdirAll(d, 0o700); err != nil {
			return nil, err
		}
	}
	if err := f.names.reset(); err != nil { // clean up after a server that was killed; all that it wrote counts as synced
		return nil, err
	}
	detachDead(dir)
	return f, f.mount()
}

func (f *filesystem) data() string { return filepath.Join(f.backing, "data") }

func (f *filesystem) mount() error {
	root, err := fs.NewLoopbackRoot(f.data())
	if err != nil {
		return err
	}
	below, ok := root.(*fs.LoopbackNode)
	if !ok {
		return errors.New("the loopback's root is of another type")
	}
	o, errno := look(f.data())
	if errno != 0 {
		return errno
	}
	top := &node{below, f}
	below.RootData.RootNode = top
	// The kernel caches only the pages of open files, so a mapping sees the same pages as writes do.
	f.server, err = fs.Mount(f.dir, top, &fs.Options{
		RootStableAttr: &fs.StableAttr{Ino: o.ino, Gen: 1},
		MountOptions: fuse.MountOptions{
			AllowOther: true, Options: []string{"default_permissions"}, DirectMountStrict: true, DisableXAttrs: true,
			ExplicitDataCacheControl: true, FsName: "lazyfs", Name: "lazyfs", MaxWrite: 1 << 20,
		},
	})
	if err != nil {
		return fmt.Errorf("mount %s: %w", f.dir, err)
	}
	return nil
}

const unmountTimeout = 5 * time.Second

var errBusy = errors.New("the mount is in use: end who uses it")

// unmount waits until nobody uses the mount any more.
func (f *filesystem) unmount() error {
	for end := time.Now().Add(unmountTimeout); ; time.Sleep(lookInterval) {
		err := syscall.Unmount(f.dir, 0)
		if err == nil {
			return f.release()
		}
		if time.Now().After(end) {
			return fmt.Errorf("%w: %w", errBusy, err)
		}
	}
}

// release waits for the server of an unmounted file system. A mount namespace that was created meanwhile has a copy of the mount,
// which would keep the server running. Linux drops such copies when their mount point is removed.
func (f *filesystem) release() (err error) {
	if os.Remove(f.dir) == nil {
		err = os.Mkdir(f.dir, 0o700)
	}
	f.server.Wait()
	return err
}

func (f *filesystem) content(ino uint64) *content {
	f.mu.Lock()
	defer f.mu.Unlock()
	c := f.contents[ino]
	if c == nil {
		c = &content{}
		f.contents[ino] = c
	}
	return c
}

// drop removes an object from held once no pending change needs it. It returns true if it removed a directory.
func (f *filesystem) drop(o object, held string) bool {
	var st syscall.Stat_t
	if syscall.Lstat(held, &st) != nil {
		return false // a renamed directory, which was never moved to held
	}
	if o.dir {
		_ = os.RemoveAll(held)
		return true
	}
	_ = os.Remove(held)
	if st.Nlink == 1 {
		f.gate.give(st.Size)
		f.mu.Lock()
		defer f.mu.Unlock()
		delete(f.contents, o.ino) // open handles keep their own pointer to it
	}
	return false
}

// forget simulates a power cut. Nobody may be using the mount.
func (f *filesystem) forget(tear bool) (err error) {
	if err := f.unmount(); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.mount()) }()
	f.names.mu.Lock()
	defer f.names.mu.Unlock()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.cuts++
	var chance *rand.Rand
	if tear {
		chance = rand.New(rand.NewPCG(f.seed, f.cuts))
	}
	for _, ino := range slices.Sorted(maps.Keys(f.contents)) {
		if err := f.contents[ino].forget(chance); err != nil {
			return fmt.Errorf("forget content: %w", err)
		}
	}
	if tear {
		f.mu.Unlock() // drop takes this lock
		f.names.keepFirst(chance.IntN(len(f.names.pending) + 1))
		f.mu.Lock()
	}
	f.contents = map[uint64]*content{}
	if err := f.names.undo(); err != nil {
		return fmt.Errorf("forget names: %w", err)
	}
	return nil
}
