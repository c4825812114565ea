package membership_test

import (
	"errors"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestOldNodeCantJoin: it gets no keyring, and its token still works after an upgrade.
func TestOldNodeCantJoin(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	if s, err := c.Operator.Status(t.Context()); err != nil || s.GetLevel() != fsm.MaxLevel() {
		t.Fatalf("a new cluster is at level %d: %v", s.GetLevel(), err)
	}
	token, err := c.Operator.CreateToken(t.Context(), "n2", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	n2, req := c.Peers("/hexr/node/n2", [16]byte{}), &clusterpb.JoinRequest{Address: "127.0.0.1:2", Token: []byte(token.GetToken())}
	if _, err := joinOnceConnected(t, n2, c.Addr(), req); !errors.Is(err, refusal.UpgradeNeeded) || len(c.Granted("member.join")) > 0 {
		t.Errorf("a node of level 0: %v", err)
	}
	req.MaxLevel = fsm.MaxLevel()
	if _, err := joinOnceConnected(t, n2, c.Addr(), req); err != nil {
		t.Errorf("after its upgrade: %v", err)
	}
}
