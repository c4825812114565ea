package membership

import (
	"context"
	"errors"
	"time"

	"github.com/hexrdev/hexrd/cluster"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/node"
)

const (
	lookInterval = time.Second
	// removedLooks is how often in a row it must look as if this node was removed.
	removedLooks = 3
	// epochInterval is how often a node that has a leader looks for nodes of another epoch.
	epochInterval = 10 * time.Second
	// warnLooks is how often in a row this node must be without a leader before it warns. An election takes less.
	warnLooks = 10
)

// WatchRemoval detects that this node was removed, or that the cluster was recovered without it, while it could not be told. It
// returns an error once the node has no leader and the others keep refusing it. After a false alarm, a restart is safe. While the
// node has a leader, it only looks for nodes of another epoch. It returns nil when ctx ends.
func (s Self) WatchRemoval(ctx context.Context, m *Members) error {
	tick := time.NewTicker(lookInterval)
	defer tick.Stop()
	var looked time.Time
	for refused, leaderless := 0, 0; ; {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
		leader, _ := s.Replica.Leader()
		if leaderless++; leader != "" {
			leaderless = 0
		} else if leaderless == warnLooks {
			s.Logger.Warn("no leader has contacted this node; if the other nodes are running and `hexrd status` names no slow disk, "+
				"check --advertise, the firewall, that no certificate has expired, and that all nodes have the same trust bundle", "advertise", s.Address)
		}
		hasLeader := leader != "" && m.hasCaughtUp() // raft does not miss its leader while a new disk catches up
		if hasLeader && time.Since(looked) < epochInterval {
			refused = 0
			continue
		}
		looked = time.Now()
		why := s.askIfRemoved(ctx, m)
		if hasLeader || why == nil {
			refused = 0
			continue
		}
		if refused++; refused == removedLooks {
			return why
		}
	}
}

// askIfRemoved asks the other members whether this node still belongs to the cluster. It takes them from the log's configuration,
// since the store may lag. It returns nil if the node seems to be a member, or has not become one yet.
func (s Self) askIfRemoved(ctx context.Context, m *Members) error {
	answers := cluster.AskAll(ctx, s.Replica.Servers(), s.askStatus)
	st := s.Store.State()
	belonged := st.Member(s.NodeID).GetRemoved() || m.hasCaughtUp() && !st.HasDisk(s.NodeID, s.AuditKey)
	answered, refused, leftBehind := 0, 0, false
	for _, a := range answers {
		m.noteEpoch(a.Err)
		belonged = belonged || a.Member.GetId() == s.NodeID
		leftBehind = leftBehind || errors.Is(a.Err, refusal.NewerEpoch)
		switch {
		case a.Err == nil:
			answered++ // also this node
		case errors.Is(a.Err, refusal.NotMember):
			refused++
		}
	}
	switch {
	case leftBehind && 2*answered <= len(answers): // a majority would elect a leader
		return node.ErrLeftBehind
	case belonged && 2*refused > len(answers)-1:
		return node.ErrRemoved
	}
	return nil
}
