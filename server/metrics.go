package server

import (
	"math"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/identity"
	"github.com/hexrdev/hexrd/internal/vitals"
	"github.com/hexrdev/hexrd/node"
)

// metrics are what a node tells Prometheus. None carries a path, a scope or an identity.
type metrics struct{ prometheus.Registerer }

func registerMetrics(r *prometheus.Registry, st *status, source identity.Source) {
	m := metrics{r}
	m.addNode(st.Healthy, source)
	m.gauge("raft_leader", "1 if this node leads.", func() float64 { return bit(st.node.Leads()) })
	m.addRaft(st.node)
	m.addState(st.node.Store().State)
	m.addDisk(st.disk, st.node.Vitals)
	m.addIntegrity(st.node.Report)
	m.gauge("store_bytes", "Size of this node's store, which is about that of a snapshot.", func() float64 {
		return float64(st.node.Store().Size())
	})
	m.gauge("certificates_expiring", "Long-lived certificates of nodes, operators and services that are due for renewal.", func() float64 {
		return float64(alerting(st.node.Store().State(), st.certificates()))
	})
	m.gauge("backups_short_of_space", "1 if the volume of a backup service holds fewer backups than its --keep.", func() float64 {
		return bit(st.backups.shortOfSpace())
	})
	m.gauge("sweep_late_seconds", "How long ago the first ended of what is still kept: requests, deletions, graces; 0: nothing did.", func() float64 {
		if due := st.node.Store().FirstDue(); due != 0 {
			return max(0, time.Since(time.Unix(0, due)).Seconds())
		}
		return 0
	})
	r.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
}

func (m metrics) gauge(name, help string, value func() float64) {
	m.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Namespace: "hexrd", Name: name, Help: help}, value))
}

func (m metrics) counter(name, help string, value func() uint64) {
	m.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Namespace: "hexrd", Name: name, Help: help},
		func() float64 { return float64(value()) }))
}

// addNode adds what a node tells also while it waits for a cluster: an alert is to notice that.
func (m metrics) addNode(healthy func() (bool, string), source identity.Source) {
	m.gauge("healthy", "1 if this node answers.", func() float64 {
		answers, _ := healthy()
		return bit(answers)
	})
	m.gauge("svid_life_left", "Which part of its life this node's SVID has before it; SPIRE renews it at 0.5, and at 0 it ends.", func() float64 {
		begin, end, err := identity.Life(source)
		if err != nil {
			return 0
		}
		return time.Until(end).Seconds() / end.Sub(begin).Seconds()
	})
	m.gauge("svid_expiry_seconds", "When this node's SVID expires, in Unix seconds; 0 if it has none.", func() float64 {
		_, end, err := identity.Life(source)
		if err != nil {
			return 0
		}
		return float64(end.Unix())
	})
	m.gauge("ca_expiry_seconds", "When the CA that signed this node's certificate expires, in Unix seconds; 0 unless `hexrd cert` made it.", func() float64 {
		return float64(caExpiry(source).GetSeconds())
	})
}

// addLog adds what a node reports about its own log, also while it waits for a cluster. dropped may be nil.
func (m metrics) addLog(dropped func() uint64) {
	if dropped != nil {
		m.counter("log_lines_dropped_total", "Log lines that were dropped, because their reader was too slow or a write failed.", dropped)
	}
}

func (m metrics) addRaft(n *node.Node) {
	m.gauge("raft_has_leader", "1 if this node knows a leader.", func() float64 {
		leader, _ := n.Leader()
		return bit(leader != "")
	})
	m.gauge("raft_term", "Term of raft.", func() float64 { return float64(n.Report().Term) })
	m.gauge("raft_first_index", "First index of the raft log. A follower that is further behind needs a snapshot.", func() float64 {
		return float64(n.FirstIndex())
	})
	m.gauge("raft_last_index", "Last index of the raft log.", func() float64 { return float64(n.Report().LastIndex) })
	m.counter("raft_log_syncs_total", "Syncs of the raft log's disk.", func() uint64 { return n.Counts().LogSyncs })
	m.counter("snapshots_total", "Snapshots made or received.", func() uint64 { return n.Counts().Snapshots })
	m.gauge("snapshot_seconds", "How long the last snapshot took.", func() float64 { return n.Counts().Snapshot.Seconds() })
}

// newLogWriteHistogram returns node.Config.OnLogWrite.
func newLogWriteHistogram(r prometheus.Registerer) func(time.Duration) {
	seconds := prometheus.NewHistogram(prometheus.HistogramOpts{
		Namespace: "hexrd", Name: "raft_log_write_seconds", Help: "Time to write and sync entries, a term or a vote.",
		Buckets: prometheus.ExponentialBuckets(0.0005, 2, 15),
	})
	r.MustRegister(seconds)
	return func(took time.Duration) { seconds.Observe(took.Seconds()) }
}

// addState adds what is in the replicated state, and so the same on all nodes.
func (m metrics) addState(state func() *fsm.State) {
	count := func(name, help string, value func(*fsm.State) uint64) {
		m.gauge(name, help, func() float64 { return float64(value(state())) })
	}
	moment := func(name, help string, value func(*fsm.State) int64) {
		m.gauge(name, help, func() float64 { return float64(value(state())) / 1e9 })
	}
	count("fsm_applied_index", "Index of the last entry in the store.", func(s *fsm.State) uint64 { return s.Index })
	moment("fsm_time_seconds", "Time of the last entry, unix seconds.", func(s *fsm.State) int64 { return s.Time })
	count("members", "Servers in the raft configuration.", func(s *fsm.State) uint64 { return uint64(len(s.Configuration.GetServers())) })
	m.gauge("closed", "1 from a recovery or restore until an operator runs `hexrd open`.", func() float64 { return bit(state().Closed) })
	count("rotations_overdue", "Secrets whose rotation is overdue.", func(s *fsm.State) uint64 { return s.Overdue })
	m.counter("canary_reads_total", "Reads of canaries in this cluster, the same on all nodes.", func() uint64 { return state().CanaryReads })
	moment("last_backup_seconds", "How new the newest backup is, unix seconds; 0: there is none.", func(s *fsm.State) int64 { return s.LastBackup })

	count("audit_rows", "Rows in the audit tree.", func(s *fsm.State) uint64 { return s.Size })
	count("audit_archived_rows", "Audit rows that an archive has.", func(s *fsm.State) uint64 { return s.ArchivedRows })
	count("audit_removed_rows", "Audit rows that the nodes removed, since they are archived and old.", func(s *fsm.State) uint64 { return s.RemovedRows })
	moment("audit_keep_seconds", "The setting audit_keep; 0: nodes keep all rows.", func(s *fsm.State) int64 { return s.Settings.GetAuditKeep() })
	moment("last_archive_seconds", "When an archive last got audit rows, unix seconds; 0: never.", func(s *fsm.State) int64 { return s.ArchivedAt })
	m.gauge("last_witnessed_seconds", "When witnesses last signed the audit, unix seconds; 0: never; NaN: there are to be none.", func() float64 {
		s := state()
		if s.Settings.GetAuditWitnesses() == "" {
			return math.NaN()
		}
		return float64(s.Witnessed.GetTime()) / 1e9
	})
}

func (m metrics) addDisk(disk *vitals.Disk, table func() vitals.Table) {
	m.gauge("disk_free_ratio", "Share of the data directory's file system that is free.", func() float64 {
		free, total := disk.Measure()
		if total == 0 {
			return 0
		}
		return float64(free) / float64(total)
	})
	m.gauge("disk_free_bytes", "Free space in the data directory's file system.", func() float64 {
		free, _ := disk.Measure()
		return float64(free)
	})
	m.gauge("disk_state", "0 ok, 1 warning, 2 low (no puts), 3 very low, 4 critical (no reads).", func() float64 {
		return float64(disk.Space())
	})
	m.gauge("disk_verdict", "On the leader: the state of a majority's disks, which decides what is refused. 0 on other nodes.", func() float64 {
		if t := table(); t.Self.Leads() {
			return float64(t.Space())
		}
		return 0
	})
}

func (m metrics) addIntegrity(report func() *vitals.Report) {
	m.gauge("damaged", "1 if this node has found damage in its files.", func() float64 { return bit(len(report().DamagedFiles) > 0) })
	m.gauge("snapshots_failing", "1 if this node's last three snapshots failed.", func() float64 { return bit(report().SnapshotsFailing) })
	m.gauge("last_scrub_seconds", "When the last complete scrub began, in Unix seconds; 0 if there was none since the start.", func() float64 {
		return float64(time.Unix(0, report().ScrubbedAt).Unix())
	})
}

func bit(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
