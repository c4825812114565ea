package nemesis

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/hexrdev/hexrd/jepsen/lazyfs"
)

// Disks holds the nodes' disks by node ID. It is safe for concurrent use.
type Disks struct {
	Backing string // each node's backing directory is a subdirectory of this one
	Seed    uint64

	mu    sync.Mutex
	disks map[string]*lazyfs.Disk
}

// Under mounts a disk under a node's empty directory.
func (d *Disks) Under(ctx context.Context, id, dir string) error {
	backing := filepath.Join(d.Backing, id)
	if err := os.MkdirAll(backing, 0o700); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	disk, err := lazyfs.Mount(ctx, lazyfs.Config{Dir: dir, Backing: backing, Seed: d.Seed + uint64(len(d.disks))})
	if err != nil {
		return err
	}
	if d.disks == nil {
		d.disks = map[string]*lazyfs.Disk{}
	}
	d.disks[id] = disk
	return nil
}

func (d *Disks) of(id string) *lazyfs.Disk {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.disks[id]
}

// Set replaces the faults of a node's disk.
func (d *Disks) Set(id string, f lazyfs.Faults) error {
	disk := d.of(id)
	if disk == nil {
		return fmt.Errorf("%s has no disk of the suite", id)
	}
	return disk.Set(f)
}

// Heal ends the faults of all disks.
func (d *Disks) Heal() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	var errs []error
	for _, disk := range d.disks {
		errs = append(errs, disk.Set(lazyfs.Faults{}))
	}
	return errors.Join(errs...)
}

// Close unmounts all.
func (d *Disks) Close() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	var errs []error
	for _, disk := range d.disks {
		errs = append(errs, disk.Close())
	}
	d.disks = nil
	return errors.Join(errs...)
}

var ill = span{500 * time.Millisecond, 6 * time.Second}

func storageFaults() []Fault {
	return []Fault{
		{"disk-slow", Storage, 2, sick(func(r *rand.Rand) (string, lazyfs.Faults) {
			by := time.Duration(math.Pow(4000, r.Float64())) * time.Millisecond // 1 ms to 4 s; each magnitude is equally likely
			return "by " + by.String(), lazyfs.Faults{Delay: by}
		})},
		{"disk-hangs", Storage, 1, sick(func(*rand.Rand) (string, lazyfs.Faults) {
			return "for 20 s each", lazyfs.Faults{Delay: 20 * time.Second}
		})},
		{"disk-fails", Storage, 2, sick(func(*rand.Rand) (string, lazyfs.Faults) { return "EIO", lazyfs.Faults{WriteErrors: 1, SyncErrors: 1} })},
		{"disk-full", Storage, 2, sick(func(*rand.Rand) (string, lazyfs.Faults) { return "", lazyfs.Faults{Full: true} })},
		{"power-loss", Storage, 4, unplugged(1, false)},
		{"power-loss-torn", Storage, 3, unplugged(1, true)},
		{"power-loss-all", Storage, 2, unplugged(1<<10, false)},
	}
}

// sick gives one node's disk the faults that draw returns, for a while.
func sick(draw func(*rand.Rand) (detail string, _ lazyfs.Faults)) func(context.Context, *Target, *rand.Rand) (string, error) {
	return func(ctx context.Context, t *Target, r *rand.Rand) (string, error) {
		n := some(t, r, 1)[0]
		detail, faults := draw(r)
		err := t.Disks.Set(n.ID, faults)
		hold(ctx, r, ill)
		return n.ID + " " + detail, errors.Join(err, t.Disks.Set(n.ID, lazyfs.Faults{}))
	}
}

// unplugged simulates a power cut: it kills up to most nodes, and their disks lose what was never synced. With tear they
// keep a random part of it.
func unplugged(most int, tear bool) func(context.Context, *Target, *rand.Rand) (string, error) {
	return func(ctx context.Context, t *Target, r *rand.Rand) (string, error) {
		nodes := some(t, r, most)
		for _, n := range nodes {
			n.Kill(false)
		}
		var errs []error
		for _, n := range nodes {
			if disk := t.Disks.of(n.ID); disk != nil {
				errs = append(errs, disk.Cut(tear))
			}
		}
		hold(ctx, r, down)
		return names(nodes), errors.Join(append(errs, startAll(nodes))...)
	}
}
