package system

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

func TestMembersNameAWrongClock(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	clocks := t.TempDir()
	c, nodes := startFaulty(t, "HEXRD_FAULT_CLOCK="+filepath.Join(clocks, "all"))
	own := filepath.Join(clocks, "n3")
	nodes.fault("HEXRD_FAULT_CLOCK=" + own)
	signalNodes(t, c, "KILL", "n3")
	startNodes(t, c, "n3")
	operator := c.Client("/hexr/operator/ann")

	if err := os.WriteFile(own, []byte("1m"), 0o600); err != nil {
		t.Fatal(err)
	}
	testcluster.Until(t, "n3's clock to be named", func() bool {
		return (memberOf(t, operator, "n3").GetClockSkew().AsDuration() - time.Minute).Abs() < 5*time.Second
	})
	if n1 := memberOf(t, operator, "n1"); n1.GetClockSkew() != nil {
		t.Errorf("a right clock is named: %v", n1)
	}
	if err := os.Remove(own); err != nil {
		t.Fatal(err)
	}
	testcluster.Until(t, "n3's clock to be right again", func() bool { return memberOf(t, operator, "n3").GetClockSkew() == nil })
}
