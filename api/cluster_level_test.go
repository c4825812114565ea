package api

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/settings"
)

// levelZero is a node of a cluster at level 0, which this version can't create. test/compat has real ones.
type levelZero struct {
	member
	ClusterBackend
	emptyStore
	members  *hexrv1.MembersResponse
	blocked  []string
	proposed chan *fsmpb.Access
}

func (z *levelZero) Store() Store                                    { return z }
func (z *levelZero) WaitApplied(context.Context, uint64) error       { return nil }
func (z *levelZero) Members(context.Context) *hexrv1.MembersResponse { return z.members }

func (z *levelZero) State() *fsm.State {
	return &fsm.State{TrustDomain: "hexr.cloud", Settings: settings.Effective(&fsmpb.Settings{}), Blocked: &fsmpb.Blocked{Subjects: z.blocked}}
}

func (z *levelZero) Do(_ context.Context, accesses []*fsmpb.Access) ([]*fsmpb.Result, uint64, error) {
	z.proposed <- accesses[0]
	return []*fsmpb.Result{{Outcome: fsmpb.Outcome_OUTCOME_GRANTED}}, 1, nil
}

const (
	operatorID = "spiffe://hexr.cloud/hexr/operator/ann"
	agentID    = "spiffe://hexr.cloud/agent/acme/bot/main"
)

func (z *levelZero) serve(t *testing.T, caller string, autoUpgrade bool) *grpc.ClientConn {
	z.proposed = make(chan *fsmpb.Access, 1)
	s := newServer(t, Peer{ID: caller, Kind: "x509", NotAfter: time.Now().Add(time.Hour)}, z)
	s.calls.replica.cluster = z
	if autoUpgrade {
		s.calls.replica.autoUpgrade = func(_ context.Context, a *fsmpb.Access) error { z.proposed <- a; return nil }
	}
	_, conn := serveGRPC(t, s)
	return conn
}

// raisedTo is the level that the node proposed; 0: none.
func (z *levelZero) raisedTo() uint32 {
	if len(z.proposed) == 0 {
		return 0
	}
	return (<-z.proposed).GetRaiseLevel().GetLevel()
}

// membersAt makes n1, n2 and so on from their highest levels; one with a negative level does not answer.
func membersAt(levels ...int) *hexrv1.MembersResponse {
	m := &hexrv1.MembersResponse{}
	for i, level := range levels {
		n := &hexrv1.Member{Id: "n" + string(rune('1'+i)), State: "unreachable"}
		if level >= 0 {
			n.State, n.MaxLevel = "follower", uint32(level)
		}
		m.Members = append(m.Members, n)
	}
	return m
}

func TestFinishUpgrade(t *testing.T) {
	for name, c := range map[string]struct {
		node     levelZero
		code     codes.Code
		message  string
		raisedTo uint32
	}{
		"all are new":           {node: levelZero{members: membersAt(1, 1, 1)}, raisedTo: 1},
		"two are old":           {levelZero{members: membersAt(1, 0, 0)}, codes.FailedPrecondition, "level 1: upgrade n2, n3 first", 0},
		"one does not answer":   {levelZero{members: membersAt(1, 0, -1)}, codes.FailedPrecondition, "upgrade n2 and start or remove n3", 0},
		"another one is newer":  {levelZero{members: membersAt(1, 2, 2)}, codes.FailedPrecondition, "level 2: upgrade n1 first", 0},
		"it is done":            {node: levelZero{members: &hexrv1.MembersResponse{Level: 1, Members: membersAt(1, 1, -1).GetMembers()}}},
		"the caller is blocked": {levelZero{members: membersAt(1), blocked: []string{operatorID}}, codes.PermissionDenied, "blocked", 0},
	} {
		_, err := hexrv1.NewClusterClient(c.node.serve(t, operatorID, false)).FinishUpgrade(t.Context(), &hexrv1.FinishUpgradeRequest{})
		if got := c.node.raisedTo(); status.Code(err) != c.code || !strings.Contains(status.Convert(err).Message(), c.message) || got != c.raisedTo {
			t.Errorf("%s: %v, and a raise to %d", name, err, got)
		}
	}
}

func TestPrepareRaise(t *testing.T) {
	for name, c := range map[string]struct {
		members  *hexrv1.MembersResponse
		message  string // empty: no error
		raisesTo uint32
	}{
		"all support it":      {membersAt(3, 3, 3), "", 3},
		"all support more":    {membersAt(4, 4, 4), "", 3},
		"one is old":          {membersAt(3, 2, 3), "upgrade n2", 0},
		"one does not answer": {membersAt(3, 3, -1), "start or remove n3", 0},
		"this node lags":      {&hexrv1.MembersResponse{Level: 3}, "", 0},
	} {
		node := &levelZero{members: c.members}
		s := newServer(t, Peer{}, node)
		s.calls.replica.cluster = node
		raise, err := s.PrepareRaise(t.Context(), 3)
		if (err == nil) != (c.message == "") || !strings.Contains(fmt.Sprint(err), c.message) || raise.GetRaiseLevel().GetLevel() != c.raisesTo {
			t.Errorf("%s: %v, and the access %v", name, err, raise)
		}
	}
}

func TestRequireLevel(t *testing.T) {
	for name, c := range map[string]struct {
		members     *hexrv1.MembersResponse
		autoUpgrade bool
		message     string // empty: no error
		raisedTo    uint32
	}{
		"two are old":          {membersAt(1, 0, 0), false, "an operator must upgrade n2, n3, then run `hexrd upgrade finish`", 0},
		"all are new":          {membersAt(1, 1, 1), false, "an operator must run `hexrd upgrade finish`", 0},
		"this node lags":       {&hexrv1.MembersResponse{Level: 1}, false, "", 0},
		"a dev cluster":        {membersAt(1, 1, 1), true, "", 1},
		"a dev cluster, mixed": {membersAt(1, 0, 1), true, "upgrade n2, then", 0},
	} {
		node := levelZero{members: c.members}
		_, err := hexrv1.NewClusterClient(node.serve(t, agentID, c.autoUpgrade)).RequireLevel(t.Context(), &hexrv1.RequireLevelRequest{Level: 1})
		if got := node.raisedTo(); (err == nil) != (c.message == "") || !strings.Contains(status.Convert(err).Message(), c.message) || got != c.raisedTo {
			t.Errorf("%s: %v, and a raise to %d", name, err, got)
		}
	}
}
