package api_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testdisk"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/server"
)

// smallDisk is a small file system with a file that fills it.
type smallDisk struct {
	t       *testing.T
	dir     string
	ballast string
}

func newSmallDisk(t *testing.T) *smallDisk {
	t.Helper()
	dir := t.TempDir()
	testdisk.Mount(t, dir, 128)
	return &smallDisk{t, dir, filepath.Join(dir, "ballast")}
}

// newFollowerDisk has room for a log segment even with 1 % free. A node that loses an election may have to drop its last
// entries, and raft-wal then allocates 64 MiB.
func newFollowerDisk(t *testing.T) *smallDisk {
	t.Helper()
	dir := t.TempDir()
	testdisk.MountImage(t, dir, "32G")
	return &smallDisk{t, dir, filepath.Join(dir, "ballast")}
}

// leave makes the ballast as large as leaves that share free, in percent.
func (d *smallDisk) leave(percent float64) {
	d.t.Helper()
	if err := os.Remove(d.ballast); err != nil && !errors.Is(err, os.ErrNotExist) {
		d.t.Fatal(err)
	}
	var st unix.Statfs_t
	if err := unix.Statfs(d.dir, &st); err != nil {
		d.t.Fatal(err)
	}
	size := int((float64(st.Bavail) - percent/100*float64(st.Blocks)) * float64(st.Bsize))
	testdisk.Run(d.t, "fallocate", "-l", fmt.Sprint(max(size, 1)), d.ballast)
}

func isLow(err error) bool {
	var e *client.Error
	return errors.As(err, &e) && e.Reason == "DISK_LOW" && strings.Contains(e.Message, "operator")
}

// TestNoRoomForASnapshot: half of the disk is free, which is room for two log segments, but not for a second store.
func TestNoRoomForASnapshot(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	dir := t.TempDir()
	testdisk.Mount(t, dir, 256)
	disk := &smallDisk{t, dir, filepath.Join(dir, "ballast")}
	c := startNode(t, func(_ string, c *server.Config) { c.DataDir = filepath.Join(dir, "data") })
	if s, err := c.Operator.Status(t.Context()); err != nil || s.GetDiskMissingBytes() != 0 {
		t.Fatal(s, err)
	}
	agent := c.Client("/agent/acme/bot/main")
	for i := range 48 {
		if _, err := agent.Put(t.Context(), fmt.Sprint("k", i), make([]byte, 64<<10), client.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	c.Stop("n1") // which flushes the store
	c.StartNode("n1")
	testcluster.Until(t, "the node to miss the 3 MiB of its store", func() bool {
		disk.leave(50)
		s, _ := c.Operator.Status(t.Context())
		m, _ := c.Operator.Members(t.Context())
		return s.GetDiskMissingBytes()>>20 == 3 && len(m.GetMembers()) == 1 && m.GetMembers()[0].GetDiskMissingBytes()>>20 == 3
	})
}

// TestDiskFillsUp fills a real file system beyond a node's limits, and makes room again.
func TestDiskFillsUp(t *testing.T) {
	t.Parallel()
	disk := newSmallDisk(t)
	l := &limited{startNode(t, func(_ string, c *server.Config) { c.DataDir = filepath.Join(disk.dir, "data") }), map[string]*http.Client{}}
	state := func(want string, percent float64) {
		t.Helper()
		disk.leave(percent)
		testcluster.Until(t, "the disk to be "+want, func() bool {
			s, err := l.Operator.Status(t.Context())
			return err == nil && s.GetDisk() == want
		})
		_, metrics := l.raw("/hexr/auditor/ben", "GET", "/metrics", nil)
		if n := map[string]int{"ok": 0, "warning": 1, "low": 2, "very low": 3, "critical": 4}[want]; !strings.Contains(string(metrics), fmt.Sprintf("hexrd_disk_state %d", n)) {
			t.Errorf("the metrics do not say %d", n)
		}
	}
	l.pass(bot, "PUT", "/v1/secrets/a", ofSize(1000))
	l.pass(bot, "PUT", "/v1/secrets/b", ofSize(1000))
	l.pass(bot, "PUT", "/v1/secrets/c", ofSize(1000))
	l.pass(bot, "PUT", "/v1/secrets/r", ofSize(1000))
	rotation := l.pass(bot, "POST", "/v1/secrets/r:rotateBegin", object{"ttl": "1h"})
	stage := object{"generation": rotation.Generation, "value": "new"}
	pending := l.pass(bot, "POST", "/v1/secrets/r:rotateStage", stage)
	state("warning", 8)
	l.pass(bot, "PUT", "/v1/secrets/a", ofSize(1000))
	for _, s := range []struct {
		name    string
		percent float64
	}{{"low", 4}, {"very low", 2.7}} {
		state(s.name, s.percent)
		l.refuse(507, "DISK_LOW", "operator", bot, "PUT", "/v1/secrets/a", ofSize(1))
		l.refuse(507, "DISK_LOW", "operator", bot, "POST", "/v1/secrets/r:rotateStage", stage)
		l.refuse(507, "DISK_LOW", "operator", bot, "POST", "/v1/secrets/a:rotateBegin", object{"ttl": "1h"})
		_, err := l.client(bot).Put(t.Context(), "a", []byte("v"), client.PutOptions{})
		if !isLow(err) {
			t.Errorf("gRPC: %v", err)
		}
		l.pass(bot, "GET", "/v1/secrets/a", nil)
		l.pass(bot, "GET", "/v1/secrets", nil)
	}
	state("critical", 1)
	for _, path := range []string{"/v1/secrets/a", "/v1/secrets", "/v1/secrets/a:versions"} {
		l.refuse(507, "DISK_LOW", "operator", bot, "GET", path, nil)
	}
	for _, r := range l.pass(bot, "POST", "/v1/secrets:batchGet", object{"paths": []string{"a", "b"}}).Results {
		if r.Error.Reason != "DISK_LOW" {
			t.Errorf("batch: %+v", r)
		}
	}
	l.pass(bot, "POST", "/v1/secrets/r:rotateCommit", object{"generation": rotation.Generation, "version": pending.Pending})
	l.pass(bot, "DELETE", "/v1/secrets/b", nil)
	l.pass(bot, "DELETE", "/v1/secrets/c?destroy=true", nil)
	l.pass("/hexr/auditor/ben", "GET", "/v1/audit", nil)
	if err := l.Operator.Block(t.Context(), "agent/evil"); err != nil {
		t.Errorf("block: %v", err)
	}
	l.set("versions_kept", "5")
	state("ok", 50)
	l.pass(bot, "PUT", "/v1/secrets/a", ofSize(1000))
	if a := l.pass(bot, "GET", "/v1/secrets/a", nil); a.Version != 3 {
		t.Errorf("version %d: a put that was refused took effect", a.Version)
	}
	l.refuse(404, "NOT_FOUND", "is deleted", bot, "GET", "/v1/secrets/b", nil)
	l.refuse(404, "NOT_FOUND", "path", bot, "GET", "/v1/secrets/c", nil)
}

// TestOneDiskIsLow: a full disk of a follower stops nothing, one of the leader makes another node lead,
// and full disks of a majority stop puts on every node.
func TestOneDiskIsLow(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	disks := map[string]*smallDisk{}
	cluster := testcluster.Start(t, 3, func(id string, c *server.Config) {
		disks[id] = newFollowerDisk(t)
		c.DataDir = filepath.Join(disks[id].dir, "data")
	})
	all := cluster.Client(bot)
	put := func() error {
		_, err := all.Put(t.Context(), "k", []byte("v"), client.PutOptions{})
		return err
	}
	shows := func(id, want string) {
		t.Helper()
		testcluster.Until(t, id+" to be "+want, func() bool {
			m, err := cluster.Operator.Members(t.Context())
			return err == nil && slices.ContainsFunc(m.GetMembers(), func(m *hexrv1.Member) bool { return m.GetId() == id && m.GetDisk() == want })
		})
	}
	old := cluster.Leader()
	disks[old].leave(4)
	shows(old, "low")
	testcluster.Until(t, "another node to lead", func() bool { return cluster.Leader() != old })
	testcluster.Until(t, "puts to pass", func() bool { return put() == nil })
	throughOld := cluster.Client(bot, old)
	if _, err := throughOld.Put(t.Context(), "k", []byte("v"), client.PutOptions{}); err != nil {
		t.Fatalf("a put through the node whose disk is low: %v", err)
	}
	second := map[string]string{"n1": "n2", "n2": "n3", "n3": "n1"}[old]
	disks[second].leave(1)
	shows(second, "critical")
	for id := range disks {
		at := cluster.Client(bot, id)
		testcluster.Until(t, "puts at "+id+" to be refused", func() bool { // the leader learns of that disk at its next poll
			_, err := at.Put(t.Context(), "k", []byte("v"), client.PutOptions{})
			return isLow(err)
		})
		testcluster.Until(t, "gets at "+id+" to pass", func() bool { // a majority has 2 %
			_, err := at.Get(t.Context(), "k")
			return err == nil
		})
	}
	disks[old].leave(50)
	testcluster.Until(t, "puts to pass again", func() bool { return put() == nil })
	cluster.SameAudit()
}

// TestLoginsOnAFullDisk: callers who must log in first can still do what a full disk allows.
func TestLoginsOnAFullDisk(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	disk := newSmallDisk(t)
	l := startLogins(t, 1, func(_ string, c *server.Config) { c.DataDir = filepath.Join(disk.dir, "data") })
	changeSetting(t, l.Cluster, "vault_api", "true")
	agent := vaultCallerOf(t, l.Cluster, bot)
	agent.want(`PUT secrets/k {"value":"v"}`, 200, "")
	disk.leave(1)
	agent.await("GET secrets/k", 507, "DISK_LOW")

	l.syncKeys()
	_, err := l.Operator.AddIdentity(t.Context(), &hexrv1.IdentityRule{Id: "spiffe://hexr.cloud/oidc/k8s/ns/acme/sa/bot", Class: "operator", Name: "eve"})
	l.ok(err)
	_, err = hexrv1.NewClusterClient(l.dial("n1", l.login("n1"))).Block(t.Context(), &hexrv1.BlockRequest{Subject: "agent/evil"})
	l.ok(err)

	withToken := vaultLogin(t, l.Cluster, bot)
	withToken.want("GET secret/data/k", 507, "")
	withToken.want("DELETE secret/data/k", 204, "")
	withToken.want("DELETE secret/metadata/k", 204, "")
}
