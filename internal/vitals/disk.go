package vitals

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/hexrdev/hexrd/internal/sleep"
)

const diskPause = time.Second

// Disk watches how full this node's disk is.
type Disk struct {
	// Measure returns the free space and the size of the data directory's file system now. Both are 0 if they are unknown.
	Measure func() (free, total uint64)

	log   *slog.Logger
	space atomic.Uint32 // the Space at the last look
}

// Space returns the state at the last look.
func (d *Disk) Space() Space { return Space(d.space.Load()) }

// SpareBytes measures how much more the disk can hold before it is low. The result is negative once it is.
func (d *Disk) SpareBytes() int64 { return spareBytes(d.Measure()) }

// Run looks at the disk every second until ctx ends.
func (d *Disk) Run(ctx context.Context) {
	for sleep.For(ctx, diskPause) {
		d.Look()
	}
}

// Look measures the disk, and logs when its state has changed.
func (d *Disk) Look() {
	free, total := d.Measure()
	was := d.Space()
	now := was.After(free, total)
	d.space.Store(uint32(now))
	text := map[Space]string{
		spaceWarning:  "the data disk is filling up; puts will soon be refused",
		spaceLow:      "the data disk is nearly full; puts are refused if this affects a majority",
		spaceVeryLow:  "the data disk is nearly full; reads will soon be refused too",
		spaceCritical: "the data disk is full; reads, puts and backups are refused if this affects a majority",
	}[now]
	switch {
	case now > was:
		d.log.Warn(text+"; add disk space, or archive the audit log and set audit_keep", "free_bytes", free, "total_bytes", total)
	case now < was:
		d.log.Info("the data disk has more free space again", "state", now.String(), "free_bytes", free)
	}
}
