//go:build compat

package compat

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

var (
	rotator   = agent("gate", "bot/main")
	newLabels = map[string]string{"rotated-by": "the test"} // a rotation that carries labels needs level 1
)

// TestFeatureLevel follows a released cluster, under load, from its level to the highest one.
func TestFeatureLevel(t *testing.T) {
	if releasedLevel(t) == int(fsm.MaxLevel()) {
		t.Skip("no level was added since this release")
	}
	t.Parallel()
	c, nodes := startReleased(t, 3)
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	c.fill("acme")
	c.put(c.client(rotator), "key", 1, client.PutOptions{})
	load := startLoad(c)
	before := c.read("acme")
	upgrade := func(n *node) {
		n.Stop()
		n.start(current(t))
	}

	t.Log("released nodes never get a field that they would drop")
	atLevel0 := releasedLevel(t) == 0
	if atLevel0 { // these nodes know nothing of levels, so they name nobody
		wantUpgradeNeeded(t, c.rotateWithLabels())
		c.wantNextLevelRefused()
		upgrade(n1)
		wantUpgradeNeeded(t, clusterOf(n2).rotateWithLabels())
		wantRawPutsRefused(n2, codes.InvalidArgument)
	} else {
		c.wantNextLevelRefused("n1", "n2", "n3")
		upgrade(n1)
	}

	t.Log("refusals name the released nodes, whichever binary leads")
	for _, leader := range []*node{n1, n2} {
		c.lead(leader)
		c.wantNextLevelRefused("n2", "n3")
		wantUpgradeNeeded(t, c.finishUpgrade(), "n2", "n3")
		if releasedLevel(t) < 2 {
			wantRawRollbackRefused(n1, "n2", "n3")
		}
		if atLevel0 {
			wantStageRefused(n1, "n2", "n3")
			c.wantLevel1Refused("n2", "n3")
			wantRawPutsRefused(n1, codes.FailedPrecondition)
		}
	}
	upgrade(n2)
	wantUpgradeNeeded(t, c.finishUpgrade(), "n3")
	upgrade(n3)

	t.Log("the level rises only when an operator asks, and all members answer")
	c.wantNextLevelRefused()
	if atLevel0 {
		c.wantLevel1Refused()
	}
	n3.Stop()
	wantUpgradeNeeded(t, c.finishUpgrade(), "n3")
	n3.start(current(t))
	c.wantLevel(releasedLevel(t))
	c.wantKey(1, nil)
	c.useCommands(released(t), "released-level")
	if atLevel0 {
		c.rotateWithFirstRelease("first-at-0", 24*time.Hour)
	}
	testcluster.Until(t, "the upgrade to finish", func() bool { return c.finishUpgrade() == nil }) // the others must reconnect to n3
	highest := decode[struct {
		MaxLevel int `json:"max_level"`
	}](t, c.run(current(t), operator, "status", "-o", "json")).MaxLevel
	c.wantLevel(highest)
	check(t, c.rotateWithLabels())
	c.wantKey(2, newLabels)
	c.useLevel1()
	check(t, c.rollBackKey())
	c.useCommands(released(t), "highest-level")
	c.rotateWithFirstRelease("first-at-highest", time.Hour)

	t.Log("the released binary refuses a member's directory, after a clean stop and after a crash")
	n2.Stop()
	wantStartRefused(n2)
	n3.kill()
	wantStartRefused(n3)
	load.verify()
	c.compare("acme", before)
	c.rollBackReleasedVersions("acme")

	t.Log("a released node can't join")
	n4 := invite(c, n1.ca, "n4")
	n4.launch(released(t))
	n4.await("n4 to be refused", func() bool { return strings.Contains(n4.output(), "feature level") })
	if members := c.run(released(t), operator, "members"); n4.ready() || strings.Contains(members, "n4") {
		t.Fatalf("a released node has joined:\n%s", members)
	}
	upgrade(n4) // its token is still valid
}

func (c cluster) rotateWithLabels() error {
	_, err := c.client(rotator).Rotate(c.t.Context(), "key", client.RotateOptions{Value: valueOf("key", 2), Metadata: newLabels})
	return err
}

func (c cluster) finishUpgrade() error {
	_, err := c.try(current(c.t), operator, "upgrade", "finish")
	return err
}

var nodeID = regexp.MustCompile(`\bn\d\b`)

// wantUpgradeNeeded checks that an error has this reason, and names exactly these nodes.
func wantUpgradeNeeded(t *testing.T, err error, nodes ...string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), "UPGRADE_NEEDED") || !slices.Equal(nodeID.FindAllString(err.Error(), -1), nodes) {
		t.Fatalf("want UPGRADE_NEEDED that names the nodes %v, got: %v", nodes, err)
	}
}

// wantStageRefused sends labels without asking for the level first, as a plain gRPC client does.
func wantStageRefused(n *node, outdated ...string) {
	t := n.t
	t.Helper()
	conn, err := grpc.NewClient(n.addr, grpc.WithTransportCredentials(credentials.NewTLS(n.ca.TLS(rotator))))
	check(t, err)
	defer func() { check(t, conn.Close()) }()
	vault := hexrv1.NewVaultClient(conn)
	var lease *hexrv1.RotateBeginResponse
	testcluster.Until(t, "a rotation's lease", func() bool { // this client does not retry during an election
		lease, err = vault.RotateBegin(t.Context(), &hexrv1.RotateBeginRequest{Path: "key"})
		return err == nil
	})
	_, err = vault.RotateStage(t.Context(), &hexrv1.RotateStageRequest{Path: "key", Generation: lease.GetGeneration(), Value: valueOf("key", 2), Metadata: newLabels})
	wantUpgradeNeeded(t, fmt.Errorf("%v: %w", status.Convert(err).Details(), err), outdated...)
	_, err = vault.RotateAbort(t.Context(), &hexrv1.RotateAbortRequest{Path: "key", Generation: lease.GetGeneration()})
	check(t, err)
}

// wantKey checks the secret that the test rotates. No refused rotation may have staged a version.
func (c cluster) wantKey(version uint64, labels map[string]string) {
	c.t.Helper()
	bot := c.client(rotator)
	s, err := bot.Get(c.t.Context(), "key")
	check(c.t, err)
	if s.Version != version || !bytes.Equal(s.Reveal(), valueOf("key", version)) || !maps.Equal(s.Metadata, labels) {
		c.t.Fatalf("want version %d with labels %v, got version %d with %v", version, labels, s.Version, s.Metadata)
	}
	if _, err := bot.Get(c.t.Context(), "key", client.At{Version: version + 1}); !errors.Is(err, client.ErrNotFound) {
		c.t.Fatalf("version %d should not exist: %v", version+1, err)
	}
}

// wantLevel waits until `hexrd status` shows this level at every node.
func (c cluster) wantLevel(level int) {
	c.t.Helper()
	shown := regexp.MustCompile(fmt.Sprintf(`(?m)^level +%d\b`, level))
	op := c.client(operator)
	for _, addr := range c.addrs {
		testcluster.Until(c.t, fmt.Sprintf("level %d at %s", level, addr), func() bool {
			s, err := op.NodeStatus(c.t.Context(), addr)
			return err == nil && int(s.GetLevel()) == level
		})
	}
	if out := c.run(current(c.t), operator, "status"); !shown.MatchString(out) {
		c.t.Errorf("hexrd status does not show level %d:\n%s", level, out)
	}
}

// useCommands does an agent's, an operator's and an auditor's daily work.
func (c cluster) useCommands(program, path string) {
	c.t.Helper()
	archive := c.t.TempDir()
	c.run(program, rotator, "put", path, "--file", writeFile(c.t, "first"), "--label", "a=b")
	c.run(program, rotator, "rotate", path, "--file", writeFile(c.t, "second"), "--grace", "1h")
	for version, want := range map[string]string{"1": "first", "0": "second"} {
		if got := c.run(program, rotator, "get", path, "--version", version); strings.TrimSpace(got) != want {
			c.t.Errorf("version %s: got %q, want %q", version, got, want)
		}
	}
	c.run(program, rotator, "delete", path)
	for _, args := range []string{"status", "members", "settings get", "keys status", "token list"} {
		c.run(program, operator, strings.Fields(args)...)
	}
	if out := c.run(program, auditor, "audit", "verify"); !strings.Contains(out, fmt.Sprint(len(c.addrs), " nodes agree")) {
		c.t.Errorf("audit verify: %s", out)
	}
	c.run(program, auditor, "audit", "query")
	c.run(program, auditor, "audit", "summary")
	c.run(program, auditor, "audit", "archive", "--to", archive)
	c.run(program, auditor, "audit", "verify", "--archive", archive, "--log-key", strings.TrimSpace(c.run(program, auditor, "audit", "key")))
}

// rotateWithFirstRelease rotates with the command of 8f0e94c, which sends a grace of an hour in its commit. The commit must succeed at
// every level: after a refusal, that client destroys a value that its service may already use.
func (c cluster) rotateWithFirstRelease(path string, wantGrace time.Duration) {
	c.t.Helper()
	first := variable(c.t, "HEXRD_FIRST")
	c.run(first, rotator, "put", path, "--file", writeFile(c.t, "first"))
	c.run(first, rotator, "rotate", path, "--file", writeFile(c.t, "second"), "--grace", "1h")
	if got := c.run(first, rotator, "get", path); strings.TrimSpace(got) != "second" {
		c.t.Errorf("after the rotation: %q", got)
	}
	resp, err := c.client(rotator).Versions(c.t.Context(), path, "")
	check(c.t, err)
	versions := resp.GetVersions()
	if got := versions[0].GetExpiresAt().AsTime().Sub(versions[1].GetCreatedAt().AsTime()); got.Truncate(time.Hour) != wantGrace {
		c.t.Errorf("the previous version stays for %v, want %v", got, wantGrace)
	}
}

// wantStartRefused starts the released binary on a stopped member. It must fail without serving, and leave the directory usable.
func wantStartRefused(n *node) {
	t := n.t
	t.Helper()
	n.launch(released(t))
	n.await("the released binary to exit", func() bool {
		if n.ready() {
			t.Fatalf("the released binary serves on the directory of %s", n.id)
		}
		return !n.Running()
	})
	if n.Err() == nil || strings.Contains(n.output(), "node runs") {
		t.Errorf("the released binary ran on the directory of %s (%v):\n%s", n.id, n.Err(), n.output())
	}
	n.start(current(t))
}
