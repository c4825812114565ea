package system

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testdisk"
)

// TestHangingDisk freezes the leader's disk (hashicorp/raft#503). Another node must take over, and the old leader must
// say why it ends. Once the disk works again, a plain start must bring it back.
func TestHangingDisk(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	dir := t.TempDir()
	data := filepath.Join(dir, "nodes", "n1", "data")
	testdisk.MountImage(t, data, "256M")
	c := testcluster.StartProcesses(t, dev.Config{Dir: dir, Program: binary(t)})
	d := disks{t, c, dir}
	bot := c.Client("acme/bot")
	operator := c.Client("/hexr/operator/test")
	put := func() {
		t.Helper()
		if _, err := bot.Put(t.Context(), "k", []byte("v"), client.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	leads := func() string {
		members, err := operator.Members(t.Context())
		if err != nil {
			return ""
		}
		return members.GetLeader()
	}
	testcluster.Until(t, "n1 to lead", func() bool {
		_, _ = operator.TransferLeadership(t.Context(), "n1")
		return leads() == "n1"
	})
	put()
	said := d.said("n1")
	testdisk.Run(t, "fsfreeze", "-f", data)
	begin := time.Now()
	put() // through whoever leads by then
	t.Logf("the first put was acknowledged %s after the disk began to hang", time.Since(begin).Round(time.Millisecond))
	testcluster.Until(t, "another leader", func() bool { id := leads(); return id != "" && id != "n1" })
	testcluster.Until(t, "n1 to say why", func() bool { return strings.Contains(said(), "disk failed or hangs") })
	put()
	testdisk.Run(t, "fsfreeze", "-u", data)
	testcluster.Until(t, "n1 to end", func() bool { return !d.running("n1") })
	if strings.Contains(said(), "goroutine ") {
		t.Errorf("n1 panicked:\n%s", said())
	}
	startNodes(t, c, "n1")
	put()
}
