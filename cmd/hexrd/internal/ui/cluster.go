package ui

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/health"
	"github.com/hexrdev/hexrd/internal/dev"
)

// nodeTimeout is how long a page waits for one node: the others have answered by then.
const nodeTimeout = 1500 * time.Millisecond

// membersTimeout is longer, because the node that lists the members waits 2 s for one that hangs.
const membersTimeout = 3 * time.Second

// clusterView is what the nodes say, and where the picture has them.
type clusterView struct {
	Nodes    []nodeView
	Leader   string
	Term     uint64
	Up       int
	Quorum   health.Verdict
	Problems []string // the warnings of `hexrd status`
	Best     client.NodeStatus
	Dev      bool
	Choice   string        // see viewer.choice
	Err      error         // why the processes of a dev cluster are unknown
	Backup   time.Duration // how old the newest one is; 0: there is none
	Probe    *probeChart
}

type nodeView struct {
	client.NodeStatus // zero: it doesn't answer
	Address           string
	ID                string // empty: it never answered
	Up, Leads         bool
	Why               error  // it doesn't answer
	Process           string // running, paused or exited; empty: not of a dev cluster
	X, Y              float64
}

// Name is the node's ID, or its address.
func (n nodeView) Name() string {
	if n.ID == "" {
		return n.Address
	}
	return n.ID
}

// State says in one word how the node is.
func (n nodeView) State() string {
	switch {
	case n.Process == "exited" || n.Process == "paused":
		return n.Process
	case !n.Up:
		return "no answer"
	case !n.GetReady():
		return "not ready"
	}
	return n.GetRole()
}

// DiskState is the state of the node's disk, as `hexrd status` shows it.
func (n nodeView) DiskState() string { return health.DiskState(n) }

func (s *Server) showCluster(w http.ResponseWriter, r *http.Request) {
	view := s.cluster(r.Context())
	if s.probe != nil {
		view.Probe = s.probe.chart()
	}
	s.render(w, r, "cluster", view)
}

func (s *Server) showNodes(w http.ResponseWriter, r *http.Request) {
	renderPart(w, "cluster", "nodes", s.cluster(r.Context()))
}

func fromCluster(form) string { return "cluster" }

// actOnNode kills or starts a node of the dev cluster.
func (s *Server) actOnNode(ctx context.Context, f form) (page, done string, err error) {
	id, event := f.Get("node"), " killed"
	switch f.name {
	case "kill":
		_, err = s.cfg.Dev.Signal(ctx, id, "KILL")
	case "start":
		event = " started"
		_, err = s.cfg.Dev.StartNode(context.WithoutCancel(ctx), id) // a start can take longer than a call
	default:
		err = errNoForm
	}
	if err == nil {
		s.probe.note(id + event)
	}
	return fromCluster(f), "", err
}

// cluster asks every node at once. It needs no quorum, and everybody may.
func (s *Server) cluster(ctx context.Context) *clusterView {
	v := s.current()
	view := &clusterView{Dev: s.cfg.Dev != nil, Choice: v.choice}
	addrs := slices.Sorted(slices.Values(v.refresh(ctx).GetNodes()))
	view.Nodes = make([]nodeView, len(addrs))
	var asked sync.WaitGroup
	for i, addr := range addrs {
		asked.Go(func() { view.Nodes[i] = v.node(ctx, addr) })
	}
	members := v.members(ctx)
	asked.Wait()
	if view.Dev {
		s.addProcesses(ctx, view)
	}
	view.summarise()
	view.Quorum = health.Of(&hexrv1.StatusResponse{Leader: view.Leader}, members)
	var issuers []*hexrv1.OIDCIssuer
	if members != nil && view.Quorum.HasQuorum() {
		ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
		defer cancel()
		issuers, _ = v.client.OIDCIssuers(ctx) // the rest is still worth showing
	}
	if view.Up > 0 {
		view.Problems = health.Problems(view.Best.StatusResponse, members, health.Details{Issuers: issuers, Dev: view.Dev})
	}
	return view
}

// members returns nil if the viewer may not list the members, or gets no answer in time.
func (v *viewer) members(ctx context.Context) *hexrv1.MembersResponse {
	if class := v.class(); class != "operator" && class != "auditor" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, membersTimeout)
	defer cancel()
	m, err := v.client.Members(ctx)
	if err != nil {
		return nil
	}
	return m
}

func (v *viewer) node(ctx context.Context, addr string) nodeView {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	status, err := v.client.NodeStatus(ctx, addr)
	if err != nil {
		return nodeView{Address: addr, ID: v.nodeName(addr, ""), Why: err}
	}
	return nodeView{NodeStatus: status, Address: addr, ID: v.nodeName(addr, status.GetNode()), Up: true}
}

// nodeName remembers who answers at an address, and says it once that node is down.
func (v *viewer) nodeName(addr, id string) string {
	if id != "" {
		v.names.Store(addr, id)
		return id
	}
	known, _ := v.names.Load(addr)
	id, _ = known.(string)
	return id
}

func (s *Server) addProcesses(ctx context.Context, view *clusterView) {
	processes, err := s.cfg.Dev.Processes(ctx)
	if err != nil {
		view.Err = err
		return
	}
	for i := range view.Nodes {
		n := &view.Nodes[i]
		if j := slices.IndexFunc(processes, func(p dev.NodeInfo) bool { return p.Address == n.Address }); j >= 0 {
			n.ID, n.Process = processes[j].ID, processes[j].State
		}
	}
}

// summarise finds out who leads from the newest term that a node knows, and places the nodes in the picture.
func (c *clusterView) summarise() {
	slices.SortFunc(c.Nodes, func(a, b nodeView) int { return strings.Compare(a.Name(), b.Name()) })
	for i := range c.Nodes {
		n := &c.Nodes[i]
		angle := 2*math.Pi*float64(i)/float64(len(c.Nodes)) - math.Pi/2
		n.X, n.Y = 200+130*math.Cos(angle), 130+82*math.Sin(angle)
		if len(c.Nodes) == 1 {
			n.Y = 115
		}
		if !n.Up {
			continue
		}
		c.Up++
		if n.GetTerm() >= c.Term {
			c.Term, c.Leader = n.GetTerm(), n.GetLeader()
		}
		if c.Best.StatusResponse == nil || n.GetApplied() > c.Best.GetApplied() {
			c.Best = n.NodeStatus
		}
	}
	for i := range c.Nodes {
		c.Nodes[i].Leads = c.Nodes[i].Up && c.Nodes[i].ID == c.Leader
	}
	if !slices.ContainsFunc(c.Nodes, func(n nodeView) bool { return n.Leads }) {
		c.Leader = "" // the others have not noticed yet that it is gone
	}
	if last := c.Best.GetLastBackup(); last != nil {
		c.Backup = c.Best.GetTime().AsTime().Sub(last.AsTime())
	}
}

// Headline says in a sentence how the cluster is.
func (c *clusterView) Headline() string {
	q, voters := c.Quorum, "nodes"
	if int(q.Voters) != len(c.Nodes) {
		voters = "voters"
	}
	switch {
	case q.TooFewVoters():
		return fmt.Sprintf("No quorum: %d of %d %s answer. Reads and writes resume once %d do.", q.Answering, q.Voters, voters, q.Majority())
	case q.Stalled:
		return "The disks that the quorum needs are too slow. Reads and writes resume once they recover."
	case q.Leader == "":
		return fmt.Sprintf("No leader; waiting for an election, which needs a majority of the voters. %d of %d nodes answer.", c.Up, len(c.Nodes))
	case len(c.Nodes) == 1:
		return q.Leader + " is the leader. This is a single node: if it fails, the cluster is unavailable."
	case q.Voters == 0:
		return fmt.Sprintf("%s is the leader. %d of %d nodes answer.", q.Leader, c.Up, len(c.Nodes))
	case q.Behind > 0:
		return fmt.Sprintf("%s is the leader. Only %d of %d %s can keep up, and a quorum needs %d.", q.Leader, q.Answering-q.Behind, q.Voters, voters, q.Majority())
	case q.Voters == q.Majority():
		return fmt.Sprintf("%s is the leader. %d of %d %s answer, and the cluster cannot tolerate a failure.", q.Leader, q.Answering, q.Voters, voters)
	}
	return fmt.Sprintf("%s is the leader. %d of %d %s answer, and %d are enough.", q.Leader, q.Answering, q.Voters, voters, q.Majority())
}

// Health is good, or warn where a node is missing or behind, or bad where the cluster does not answer.
func (c *clusterView) Health() string {
	switch {
	case !c.Quorum.HasQuorum():
		return "bad"
	case slices.ContainsFunc(c.Nodes, func(n nodeView) bool { return !n.GetReady() }), c.Quorum.Answering-c.Quorum.Behind < c.Quorum.Voters:
		return "warn"
	}
	return "good"
}

// Center is where the lines from the leader begin.
func (c *clusterView) Center() nodeView {
	return c.Nodes[max(0, slices.IndexFunc(c.Nodes, func(n nodeView) bool { return n.Leads }))]
}
