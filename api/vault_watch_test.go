package api_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testpace"
)

const patience = 60 * time.Second

// follow runs a watch, and waits for its first bookmark.
func (node *runningNode) follow(c *client.Client, o client.WatchOptions) (events chan *hexrv1.WatchEvent, ended chan error) {
	node.t.Helper()
	events, ended = make(chan *hexrv1.WatchEvent, 4096), make(chan error, 1)
	ctx, cancel := context.WithTimeout(node.t.Context(), 2*patience)
	node.t.Cleanup(cancel)
	go func() {
		ended <- c.Watch(ctx, o, func(e *hexrv1.WatchEvent) error {
			events <- e
			return nil
		})
	}()
	first := node.event(events, ended)
	if t := first.GetType(); t != hexrv1.WatchEvent_BOOKMARK && t != hexrv1.WatchEvent_RESYNC {
		node.t.Fatalf("the first event is %v", first)
	}
	if first.GetType() == hexrv1.WatchEvent_RESYNC {
		events <- first
	}
	return events, ended
}

func (node *runningNode) event(events chan *hexrv1.WatchEvent, ended chan error) *hexrv1.WatchEvent {
	node.t.Helper()
	select {
	case e := <-events:
		return e
	case err := <-ended:
		node.t.Fatalf("the watch ended: %v", err)
	case <-time.After(patience):
		node.t.Fatal("no event came")
	}
	return nil
}

func describeEvent(e *hexrv1.WatchEvent) string {
	return fmt.Sprintf("%s %s %d", strings.ToLower(e.GetType().String()), e.GetPath(), e.GetVersion())
}

// next waits for the next event that is not a bookmark.
func (node *runningNode) next(events chan *hexrv1.WatchEvent, ended chan error) string {
	node.t.Helper()
	for {
		if e := node.event(events, ended); e.GetType() != hexrv1.WatchEvent_BOOKMARK {
			return describeEvent(e)
		}
	}
}

func (node *runningNode) put(c *client.Client, path, scope string) {
	node.t.Helper()
	if _, err := c.Put(node.t.Context(), path, []byte("a value"), client.PutOptions{Scope: scope}); err != nil {
		node.t.Fatal(err)
	}
}

// TestWatchShowsWhatTheCallerMayRead: its own process's, its agent's and its
// tenant's, and nothing else, whoever changes it; by path or prefix.
func TestWatchShowsWhatTheCallerMayRead(t *testing.T) {
	t.Parallel()
	node := startNode(t)
	mainBot, researcher, writer := node.Client("/agent/acme/bot/main"), node.Client("/agent/acme/bot/researcher"), node.Client("/agent/acme/bot/writer")
	other, provisioner := node.Client("/agent/acme/other/main"), node.Client("/hexr/provisioner/acme/ci")
	all, allEnded := node.follow(researcher, client.WatchOptions{})
	prefixed, prefixedEnded := node.follow(writer, client.WatchOptions{Prefix: "db/"})
	exact, exactEnded := node.follow(mainBot, client.WatchOptions{Path: "last"})
	shared, sharedEnded := node.follow(provisioner, client.WatchOptions{Scope: "spiffe://hexr.cloud/agent/acme/*"})

	node.put(other, "theirs", "")
	node.put(writer, "w", "writer")
	node.put(researcher, "db/r", "researcher")
	node.put(mainBot, "db/a", "")
	node.put(provisioner, "db/t", "spiffe://hexr.cloud/agent/acme/*")
	if _, err := writer.Delete(t.Context(), "db/a", ""); err != nil {
		t.Fatal(err)
	}
	if _, err := writer.Undelete(t.Context(), "db/a", ""); err != nil {
		t.Fatal(err)
	}
	if _, err := mainBot.Destroy(t.Context(), "db/a", "", 0); err != nil {
		t.Fatal(err)
	}
	node.put(mainBot, "last", "")
	for _, want := range []struct {
		events chan *hexrv1.WatchEvent
		ended  chan error
		list   []string
	}{
		{all, allEnded, []string{"put db/r 1", "put db/a 1", "put db/t 1", "delete db/a 1", "undelete db/a 1", "destroy db/a 0", "put last 1"}},
		{prefixed, prefixedEnded, []string{"put db/a 1", "put db/t 1", "delete db/a 1", "undelete db/a 1", "destroy db/a 0"}},
		{exact, exactEnded, []string{"put last 1"}},
		{shared, sharedEnded, []string{"put db/t 1"}},
	} {
		for _, e := range want.list {
			if got := node.next(want.events, want.ended); got != e {
				t.Fatalf("event %q, want %q", got, e)
			}
		}
	}
	rows := 0
	for r, err := range node.Client("/hexr/auditor/ben").AuditQuery(t.Context(), &hexrv1.QueryRequest{Operation: "watch"}) {
		if err != nil {
			t.Fatal(err)
		}
		if r.GetOutcome() == "granted" {
			rows++
		}
	}
	if rows != 4 {
		t.Errorf("4 watches have %d rows", rows)
	}
}

// TestWatchEndsWithABlock: while others put all the time, a watch shows no change that comes after the
// block in the log.
func TestWatchEndsWithABlock(t *testing.T) {
	t.Parallel()
	node := startNode(t)
	operator, auditor := node.Client("/hexr/operator/ann"), node.Client("/hexr/auditor/ben")
	events, ended := node.follow(node.Client("/agent/acme/bot/main"), client.WatchOptions{})
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var writers sync.WaitGroup
	for i := range 4 {
		provisioner := node.Client("/hexr/provisioner/acme/ci")
		writers.Go(func() {
			for ctx.Err() == nil {
				_, err := provisioner.Put(ctx, fmt.Sprint("k", i), []byte("v"), client.PutOptions{Scope: "spiffe://hexr.cloud/agent/acme/bot/*"})
				if err != nil && ctx.Err() == nil {
					t.Error(err)
					return
				}
			}
		})
	}
	for range 100 {
		node.next(events, ended)
	}
	if err := operator.Block(t.Context(), "agent/acme/bot"); err != nil {
		t.Fatal(err)
	}
	select {
	case err := <-ended:
		if !errors.Is(err, client.ErrDenied) && !errors.Is(err, client.ErrUnavailable) {
			t.Errorf("the watch of a blocked caller: %v", err)
		}
	case <-time.After(patience):
		t.Error("the watch of a blocked caller goes on")
	}
	stop()
	writers.Wait()
	after := map[string]bool{} // what was put behind the block
	blocked := false
	for r, err := range auditor.AuditQuery(t.Context(), &hexrv1.QueryRequest{PageSize: 1000}) {
		if err != nil {
			t.Fatal(err)
		}
		blocked = blocked || r.GetOperation() == "block"
		if blocked && r.GetOperation() == "put" {
			after[fmt.Sprint("put ", r.GetPath(), " ", r.GetVersion())] = true
		}
	}
	shown := 0
	for len(events) > 0 {
		shown++
		if e := describeEvent(<-events); after[e] {
			t.Fatalf("%q is shown, and stands behind the block", e)
		}
	}
	t.Logf("%d changes were shown late, %d stand behind the block", shown, len(after))
}

// TestWatchGoesOnWithARenewedSVID: the client's stream ends with each SVID, and
// its caller sees neither a gap nor an event twice.
func TestWatchGoesOnWithARenewedSVID(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	node := startNode(t)
	c, err := client.Dial(t.Context(), client.Config{Addrs: node.Addresses(), Socket: node.Socket("/agent/acme/bot/main", 5*time.Second), Retries: 50})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	events, ended := node.follow(c, client.WatchOptions{})
	bot := node.Client("/agent/acme/bot/main")
	version := 0
	auditor := node.Client("/hexr/auditor/ben")
	for node.countRows(auditor, "watch") < 4 {
		version++
		node.put(bot, "k", "")
		if got := node.next(events, ended); got != fmt.Sprintf("put k %d", version) {
			t.Fatalf("after version %d comes %q", version-1, got)
		}
	}
	t.Logf("%d versions over 4 streams", version)
}

func (node *runningNode) countRows(auditor *client.Client, operation string) int {
	node.t.Helper()
	n := 0
	for _, err := range auditor.AuditQuery(node.t.Context(), &hexrv1.QueryRequest{Operation: operation}) {
		if err != nil {
			node.t.Fatal(err)
		}
		n++
	}
	return n
}

// TestWatchResync: a watch that begins further back than the node keeps changes gets a RESYNC, and then
// what is new.
func TestWatchResync(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	node := startNode(t)
	bot := node.Client("/agent/acme/bot/main")
	if _, err := node.Client("/hexr/operator/ann").SetSetting(t.Context(), "changes_kept", "16"); err != nil {
		t.Fatal(err)
	}
	s := node.sse(node.HTTP("/agent/acme/bot/main"), "/v1/watch")
	start, err := s.next()
	if err != nil {
		t.Fatal(err)
	}
	for range 30 {
		node.put(bot, "k", "")
	}
	events, ended := node.follow(bot, client.WatchOptions{After: start.id})
	if got := node.next(events, ended); got != "resync  0" {
		t.Fatalf("first comes %q", got)
	}
	node.put(bot, "k", "")
	if got := node.next(events, ended); got != "put k 31" {
		t.Errorf("then comes %q", got)
	}
}

// TestSlowWatchIsEnded: the node ends the watch of a client that reads no events. When the client reads
// again, it misses none.
func TestSlowWatchIsEnded(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	node := startNode(t)
	bot, slow := node.Client("/agent/acme/bot/main"), node.Client("/agent/acme/bot/researcher")
	release, got, ended := make(chan struct{}), make(chan uint64, 4096), make(chan error, 1)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	begun := make(chan struct{}, 1)
	go func() {
		ended <- slow.Watch(ctx, client.WatchOptions{}, func(e *hexrv1.WatchEvent) error {
			if e.GetType() == hexrv1.WatchEvent_BOOKMARK {
				select {
				case begun <- struct{}{}:
				default:
				}
				return nil
			}
			<-release
			got <- e.GetVersion()
			return nil
		})
	}()
	<-begun
	const puts = 400 // each event is more than 600 bytes, and a stream's window 64 KiB
	path := strings.Repeat("x", 500)
	for range puts {
		node.put(bot, path, "")
	}
	tick := time.NewTicker(200 * time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(patience); ; <-tick.C {
		if strings.Contains(node.Metrics("n1"), `answer="SLOW_CONSUMER"`) {
			break
		}
		if time.Now().After(deadline) {
			t.Fatal("the slow watch is not ended")
		}
	}
	close(release)
	for want := uint64(1); want <= puts; want++ {
		select {
		case v := <-got:
			if v != want {
				t.Fatalf("version %d comes, want %d", v, want)
			}
		case err := <-ended:
			t.Fatalf("the watch ended: %v", err)
		case <-time.After(patience):
			t.Fatalf("version %d does not come", want)
		}
	}
}

// metric is the value of one without labels.
func (node *runningNode) metric(name string) string {
	node.t.Helper()
	for line := range strings.Lines(node.Metrics("n1")) {
		if value, ok := strings.CutPrefix(line, name+" "); ok {
			return strings.TrimSpace(value)
		}
	}
	return ""
}
