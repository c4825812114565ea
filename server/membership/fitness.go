package membership

import (
	"context"
	"slices"
	"time"

	"github.com/hexrdev/hexrd/cluster"
	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/server/internal/standing"
)

const (
	// probes is how many entries in a row a server must store late to count as slow. Any disk has a slow sync now and then.
	probes     = 3
	probePause = 5 * time.Millisecond
)

// probeLimit is half of a leader's lease. If the quorum needed a server that is slower, every call would wait for that server.
const probeLimit = 500 * time.Millisecond

// notKeepingUpWithinLease returns the servers that a quorum can't rely on now, by ID and with the reason. Only the leader can tell.
//
// It applies the test of package standing to a new entry. A server must store that entry within probeLimit.
func (s Service) notKeepingUpWithinLease(ctx context.Context, servers []*fsmpb.Server) (map[string]string, error) {
	why := map[string]string{}
	unproven := slices.DeleteFunc(slices.Clone(servers), func(srv *fsmpb.Server) bool { return srv.GetId() == s.NodeID })
	for probe := 0; probe < probes && len(unproven) > 0; probe++ {
		index, committed := s.sendProbe(ctx)
		answers := cluster.AskAll(ctx, unproven, func(ctx context.Context, srv *fsmpb.Server) (*clusterpb.StatusResponse, error) {
			lease, cancel := context.WithTimeout(ctx, probeLimit)
			defer cancel()
			return standing.Ask(lease, index, func() (*clusterpb.StatusResponse, error) { return s.askStatus(ctx, srv) })
		})
		if err := <-committed; err != nil {
			return nil, err
		}
		unproven = nil
		for _, a := range answers {
			switch standing.Of(a.Value, a.Err) {
			case standing.Down:
				why[a.Member.GetId()] = "can't be reached"
			case standing.Behind:
				unproven = append(unproven, a.Member)
			}
		}
	}
	for _, srv := range unproven {
		why[srv.GetId()] = "is behind the leader or has a slow disk"
	}
	return why, nil
}

// sendProbe appends an entry, and returns as soon as raft sends its next one to the followers. Waiting for the commit would add the
// quickest follower's sync to the others' time. The caller must receive from committed.
func (s Service) sendProbe(ctx context.Context) (index uint64, committed <-chan error) {
	before, result := s.Replica.Report().LastIndex, make(chan error, 1)
	go func() { result <- s.Replica.CatchUp(ctx) }()
	for s.Replica.Report().LastIndex == before && len(result) == 0 {
		if !sleep.For(ctx, probePause) {
			break
		}
	}
	return s.Replica.Report().LastIndex, result
}
