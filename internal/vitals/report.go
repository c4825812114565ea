package vitals

import (
	"log/slog"

	"golang.org/x/time/rate"

	"github.com/hexrdev/hexrd/cluster/clusterpb"
)

// Report is what a node says about itself. It is the message that nodes exchange, and peer.proto explains its fields.
type Report = clusterpb.StatusResponse

// Own has the parts of a node's report that are measured outside its replica. All of them are safe for concurrent use.
type Own struct {
	Disk    *Disk    // watches the free space
	Backlog *Backlog // is fed by the overload gate and the replica's queues
	CPU     *CPU     // is fed by the overload probe
}

// NewOwn returns the parts of a node that has just started. measure is as in Disk.
func NewOwn(measure func() (free, total uint64), log *slog.Logger) *Own {
	disk := &Disk{Measure: measure, log: log}
	disk.Look()
	return &Own{Disk: disk, Backlog: &Backlog{log: log, logged: rate.Sometimes{Interval: backlogLasts}}, CPU: &CPU{}}
}

// Describe writes these parts of a report. It does not wait for the disk.
func (o *Own) Describe(r *Report) {
	r.Disk = uint32(o.Disk.Space())
	r.Backlog = o.Backlog.Warns()
	r.CpuDelay = int64(o.CPU.delay())
}
