package campaign

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/hexrdev/hexrd/jepsen/nemesis"
)

// Config of a campaign. Nodes, SVIDTTL and Faults are drawn from each run's seed if they are not set.
type Config struct {
	Out     string        // directory of reports, and of what a failure leaves
	Program string        // the hexrd binary; empty: it is built
	Old     string        // an earlier hexrd binary that nodes are upgraded from; empty: none
	Time    time.Duration // of the campaign
	RunTime time.Duration // of a run's load
	Seed    uint64
	From    int // number of the first run
	Runs    int // 0: as many as the time allows

	Nodes     int
	SVIDTTL   time.Duration
	Faults    []string // empty: a mix
	Workloads []string // empty: all
	Kills     int      // end the run after this many kills by the class torture
	Loopback  bool     // use no network namespaces, even if they are available
	Python    string   // an interpreter with the SDK; empty: its workload is left out
	Keep      bool     // keep the nodes' directories even after a run that found nothing
	Args      []string // of the command line, for the command that replays a run
	Progress  io.Writer

	// Availability selects cases of the availability campaign, by name or shell pattern. They replace the random runs, and
	// determine their own nodes, faults, workloads and duration.
	Availability []string
	Parallel     int // how many of those cases run at once; 0: one
}

// Validate says what is wrong.
func (c *Config) Validate() error {
	switch {
	case c.Out == "":
		return errors.New("no directory for reports: use -out DIR")
	case c.RunTime <= 0:
		return errors.New("-run must be positive")
	case c.Nodes != 0 && (c.Nodes < 3 || c.Nodes > 9):
		return errors.New("-nodes must be 3 to 9")
	case c.SVIDTTL < 0:
		return errors.New("-svid-ttl must be positive")
	case c.Old == "" && nemesis.Want(c.Faults, nemesis.Upgrade):
		return errors.New("-faults upgrade needs an earlier version: use -old BINARY")
	case c.Old != "" && len(c.Availability) > 0:
		return errors.New("-availability upgrades no node: leave out -old")
	case c.From < 1:
		return errors.New("-from begins with 1")
	}
	return nil
}

// Plan is what one run does: all of it follows from its seed and the flags.
type Plan struct {
	Number       int           `json:"number"`
	Seed         uint64        `json:"seed"` // of the campaign
	Nodes        int           `json:"nodes"`
	Time         time.Duration `json:"time"`
	Faults       []string      `json:"faults"`
	Workloads    []string      `json:"workloads"`
	Snapshots    bool          `json:"snapshots"` // frequent snapshots, with a short log behind them
	SVIDTTL      time.Duration `json:"svid_ttl"`
	runSeed      uint64
	kills        int
	withoutSpace bool
}

// mixes are combinations of fault classes. Each run draws one.
var mixes = [][]string{
	{nemesis.Process}, {nemesis.Net}, {nemesis.Process, nemesis.Net}, {nemesis.Process, nemesis.Clock},
	{nemesis.Membership, nemesis.Process}, {nemesis.Membership, nemesis.Net}, {nemesis.Identity, nemesis.Process}, {nemesis.Storage}, {nemesis.Storage, nemesis.Net},
	{nemesis.Process, nemesis.Net, nemesis.Clock, nemesis.Membership, nemesis.Storage, nemesis.Identity},
	{nemesis.Process, nemesis.Net, nemesis.Clock, nemesis.Membership, nemesis.Identity},
}

// plan draws a run's plan. It also draws the values that flags override, so that setting one flag does not change the
// other values.
func (c *Config) plan(number int) Plan {
	r := rand.New(rand.NewPCG(c.Seed, uint64(number)))
	p := Plan{
		Number: number, Seed: c.Seed, runSeed: r.Uint64(), Time: c.RunTime, kills: c.Kills, withoutSpace: c.Loopback,
		Nodes: []int{3, 3, 3, 5}[r.IntN(4)], Snapshots: r.IntN(2) == 0,
		SVIDTTL: []time.Duration{time.Hour, time.Hour, 20 * time.Second}[r.IntN(3)], Faults: mixes[r.IntN(len(mixes))], Workloads: c.Workloads,
	}
	if c.Nodes != 0 {
		p.Nodes = c.Nodes
	}
	if c.SVIDTTL != 0 {
		p.SVIDTTL = c.SVIDTTL
	}
	if len(c.Faults) > 0 {
		p.Faults = c.Faults
	}
	if c.Old != "" {
		p.Faults = append(slices.Clone(p.Faults), nemesis.Upgrade)
	}
	return p
}

func (p Plan) String() string {
	short := "few snapshots"
	if p.Snapshots {
		short = "many snapshots"
	}
	return fmt.Sprintf("%d nodes, %s, SVIDs for %s, faults %v, %s", p.Nodes, short, p.SVIDTTL, p.Faults, p.Time)
}
