package system

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestRotationUnderKills: rotators are killed at any point, and nodes all the
// while. A reader always gets a version, never an older one than before, and the
// same value for the same version; in the end exactly one version is current and
// none is pending.
func TestRotationUnderKills(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	c := startCluster(t)
	w, err := c.Serve(t.Context(), "acme/bot")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = w.Close() })
	cl := c.Client("acme/bot")
	if _, err := cl.Put(t.Context(), "k", []byte("the first value"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var reads atomic.Int64
	var wg, readers sync.WaitGroup
	var values sync.Map
	for range 3 {
		reader := c.Client("acme/bot/reader")
		readers.Go(func() { readAlways(t, ctx, reader, &values, &reads) })
	}
	finished := make(chan struct{})
	killed, done := 0, 0
	wg.Go(func() { killed, done = killRotators(t, c, w, count(t, 6)) })
	go func() { wg.Wait(); close(finished) }()
	kills := killAll(t, c, finished)
	rotations := settle(t, cl)
	stop()
	readers.Wait()
	t.Logf("%d rotators killed, %d done, %d nodes killed, %d rotations, %d reads", killed, done, kills, rotations, reads.Load())
	checkOneCurrent(t, c, cl, rotations)
}

func readAlways(t *testing.T, ctx context.Context, c *client.Client, values *sync.Map, reads *atomic.Int64) {
	last := uint64(0)
	for ctx.Err() == nil {
		s, err := c.Get(ctx, "k")
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			t.Errorf("a reader has no version: %v", err)
			return
		case s.Version < last:
			t.Errorf("a reader got version %d after %d", s.Version, last)
			return
		}
		if known, _ := values.LoadOrStore(s.Version, s.Text()); known != s.Text() {
			t.Errorf("version %d has two values", s.Version)
			return
		}
		last = s.Version
		reads.Add(1)
	}
}

// killRotators runs `hexrd rotate` processes, and kills each after a random time. The limit grows after a kill and
// shrinks after a success, so that they die at every step. It goes on until it has seen enough of both.
func killRotators(t *testing.T, c *testcluster.Processes, w *dev.WorkloadServer, enough int) (killed, done int) {
	patience := 500 * time.Millisecond
	for killed < enough || done < enough/3 {
		ctx, cancel := context.WithTimeout(t.Context(), rand.N(patience))
		cmd, out := withSocket(t, ctx, w, "rotate", "k", "--length", "24", "--lease", "1s", "--addr", strings.Join(c.Addresses(), ","))
		err := cmd.Run()
		switch code := cmd.ProcessState.ExitCode(); {
		case err == nil:
			done++
			patience = max(patience*2/3, 200*time.Millisecond)
		case ctx.Err() != nil:
			killed++
			patience = patience * 6 / 5
		case code != exitConflict && code != exitUnavailable:
			t.Errorf("rotate: %v: %s", err, out)
			cancel()
			return killed, done
		}
		cancel()
	}
	return killed, done
}

// settle rotates once more, as soon as the last killed rotator's lease has ended. It returns the number of committed
// rotations.
func settle(t *testing.T, c *client.Client) (rotations int) {
	t.Helper()
	testcluster.Until(t, "the last lease to end", func() bool {
		_, err := c.Rotate(t.Context(), "k", client.RotateOptions{Generate: client.Key(32)})
		if err != nil && !errors.Is(err, client.ErrRotating) {
			t.Fatal(err)
		}
		return err == nil
	})
	for r, err := range c.AuditQuery(t.Context(), &hexrv1.QueryRequest{Operation: "rotate.commit", Outcome: "granted"}) {
		if err != nil {
			t.Fatal(err)
		}
		_ = r
		rotations++
	}
	return rotations
}

func checkOneCurrent(t *testing.T, c *testcluster.Processes, cl *client.Client, rotations int) {
	t.Helper()
	resp, err := cl.Versions(t.Context(), "k", "")
	if err != nil {
		t.Fatal(err)
	}
	current := 0
	for _, v := range resp.GetVersions() {
		if v.GetCurrent() {
			current++
		}
		if v.GetPending() {
			t.Errorf("version %d is pending", v.GetVersion())
		}
	}
	if current != 1 {
		t.Errorf("%d versions are current", current)
	}
	events := 0
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	err = c.Client("acme/bot").Watch(ctx, client.WatchOptions{After: "0"}, func(e *hexrv1.WatchEvent) error {
		if e.GetType() == hexrv1.WatchEvent_ROTATE {
			if events++; events == rotations {
				stop()
			}
		}
		return nil
	})
	if !errors.Is(err, context.Canceled) || events != rotations {
		t.Errorf("%d events of %d rotations: %v", events, rotations, err)
	}
	agree(t, c)
}

// TestWatchAndRotateCommands runs the verbs as a script would.
func TestWatchAndRotateCommands(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := startSingleNode(t)
	const bot = "acme/bot"
	w, err := c.Serve(t.Context(), bot)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = w.Close() })
	addrs := strings.Join(c.Addresses(), ",")
	s := newScript(t, c.Dir)
	watching, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	cmd, _ := withSocket(t, watching, w, "watch", "db/", "-o", "json", "--bookmarks", "--addr", addrs)
	cmd.Stdout = nil
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(out)
	next := func(kind string) map[string]any {
		t.Helper()
		for lines.Scan() {
			var e map[string]any
			if err := json.Unmarshal(lines.Bytes(), &e); err != nil {
				t.Fatal(err)
			}
			if e["type"] == kind {
				return e
			}
		}
		t.Fatalf("the watch ended without %s: %v", kind, lines.Err())
		return nil
	}
	next("bookmark")
	s.input("first").run(bot, 0, "put", "db/password", "--rotation", "1s")
	s.input("other").run(bot, 0, "put", "elsewhere")
	if e := next("put"); e["path"] != "db/password" || e["version"] != 1.0 {
		t.Errorf("%v", e)
	}
	next("overdue")
	if got := s.run(bot, 0, "list", "--overdue", "-o", "json").output(); !strings.Contains(got, `"path":"db/password"`) || strings.Contains(got, "elsewhere") {
		t.Errorf("overdue: %s", got)
	}
	s.says("/hexr/operator/ann", 0, "db/password", "list", "--overdue")
	s.input("second").run(bot, 0, "rotate", "db/password", "--grace", "1h", "--verify", "grep -qx second")
	if e := next("rotate"); e["version"] != 2.0 {
		t.Errorf("%v", e)
	}
	if got := s.run(bot, 0, "get", "db/password").output() + s.run(bot, 0, "get", "db/password", "--version", "1").output(); got != "secondfirst" {
		t.Errorf("current and previous are %q", got)
	}
	s.input("third").run(bot, 1, "rotate", "db/password", "--verify", "grep -qx second")
	if got := s.run(bot, 0, "get", "db/password").output(); got != "second" {
		t.Errorf("after a test that failed, %q is current", got)
	}
	s.run(bot, 0, "rotate", "db/password", "--length", "20", "--alphabet", "abc")
	if got := s.run(bot, 0, "get", "db/password").output(); len(got) != 20 || strings.Trim(got, "abc") != "" {
		t.Errorf("a password is %q", got)
	}
	s.run(bot, 0, "rotate", "db/password", "--bytes", "32")
	if got := s.run(bot, 0, "get", "db/password").output(); len(got) != 43 {
		t.Errorf("a key is %q", got)
	}
	s.run(bot, 0, "rotate", "db/password", "--every", "90d")
	if got := s.run(bot, 0, "describe", "db/password").output(); !strings.Contains(got, "rotation every 90d, due ") {
		t.Errorf("describe: %s", got)
	}
	s.run(bot, 2, "rotate", "db/password", "--every", "often")
	s.run(bot, 2, "rotate", "db/password", "--alphabet", "abc")
	s.run(bot, 2, "rotate", "db/password", "--bytes", "32", "--length", "20")
	s.run(bot, 3, "rotate", "nothing", "--bytes", "32")
	if err := cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	for lines.Scan() { // drain the remaining output
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("an interrupted watch ends with %v", err)
	}
}

// TestRotateStoresTheGivenValue: a version that a dead rotator left does not take the place of the user's value.
func TestRotateStoresTheGivenValue(t *testing.T) {
	t.Parallel()
	c, tenant := newTenant(t)
	s, bot := newScript(t, c.Dir), tenant+"/bot"
	s.input("first").run(bot, 0, "put", "k")
	s.input("left").try(bot, binary(t), "rotate", "k", "--lease", "1s", "--verify", "kill -9 $PPID")
	testcluster.Until(t, "the lease to end", func() bool {
		return s.input("given").try(bot, binary(t), "rotate", "k").code == 0
	})
	if got, err := c.Client(bot).Get(t.Context(), "k"); err != nil || got.Text() != "given" || got.Version != 3 {
		t.Errorf("version %d is %q: %v", got.Version, got.Text(), err)
	}
}

// TestInterruptedTestKeepsTheValue: the command may have set the password before it was stopped, and nothing else has that.
func TestInterruptedTestKeepsTheValue(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c, tenant := newTenant(t)
	s, bot := newScript(t, c.Dir), tenant+"/bot"
	for path, stopped := range map[string]string{"shell": "kill -TERM $$", "child": "sh -c 'kill -TERM $$'; exit $?", "outage": "exit 75"} {
		s.input("old").run(bot, 0, "put", path)
		s.input("in use").says(bot, exitFailed, "stays staged", "rotate", path, "--lease", "1s", "--verify", stopped)
		testcluster.Until(t, "the lease to end", func() bool { return s.try(bot, binary(t), "rotate", path, "--bytes", "32").code == 0 })
		if got, err := c.Client(bot).Get(t.Context(), path); err != nil || got.Text() != "in use" {
			t.Errorf("%s: the value is lost: %v", path, err)
		}
	}
}
