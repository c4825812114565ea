package ship

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/server"
)

// arrivals is what a receiver got.
type arrivals struct {
	mu    sync.Mutex
	rows  map[uint64]int // index to how often it came
	calls int
}

// add takes rows as JSON.
func (a *arrivals) add(t *testing.T, lines ...string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.rows == nil {
		a.rows = map[uint64]int{}
	}
	for _, line := range lines {
		var row struct{ Index *uint64 }
		if err := json.Unmarshal([]byte(line), &row); err != nil || row.Index == nil {
			t.Errorf("no row: %v: %s", err, line)
			return
		}
		a.rows[*row.Index]++
	}
}

// call counts the batches that arrive.
func (a *arrivals) call() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.calls++
	return a.calls
}

// has reports whether all rows before one arrived.
func (a *arrivals) has(size uint64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	for i := range size {
		if a.rows[i] == 0 {
			return false
		}
	}
	return true
}

type stage struct {
	*testcluster.Cluster
	t              *testing.T
	agent, auditor *client.Client
	state          string
	log            *testcluster.Buffer
}

func start(t *testing.T) *stage {
	t.Helper()
	c := testcluster.Start(t, 1)
	return &stage{c, t, c.Client("/agent/acme/bot/main"), c.Client("/hexr/auditor/ben"), filepath.Join(t.TempDir(), "state"), &testcluster.Buffer{}}
}

// grow adds a few hundred rows, and returns how many there are.
func (s *stage) grow() uint64 {
	s.t.Helper()
	for i := range 5 {
		paths := make([]string, 100)
		for j := range paths {
			paths[j] = fmt.Sprintf("missing/%d/%d", i, j)
		}
		if _, err := s.agent.BatchGet(s.t.Context(), paths, ""); err != nil {
			s.t.Fatal(err)
		}
	}
	st, err := s.auditor.Status(s.t.Context())
	if err != nil {
		s.t.Fatal(err)
	}
	return st.GetAuditSize()
}

// ship runs a shipper until the receiver has all rows.
func (s *stage) ship(to Receiver, has func(uint64) bool) {
	s.t.Helper()
	ctx, stop := context.WithCancel(s.t.Context())
	ended := make(chan error, 1)
	go func() {
		shipper := Shipper{Client: s.auditor, To: to, State: s.state, Log: slog.New(slog.NewTextHandler(s.log, nil))}
		ended <- shipper.Run(ctx)
	}()
	size := s.grow()
	testcluster.Until(s.t, "all rows to arrive", func() bool { return has(size) })
	stop()
	if err := <-ended; err != nil {
		s.t.Error(err)
	}
}

// TestNothingIsMissed: a receiver that fails for a while, and a shipper that is started again, miss no row.
func TestNothingIsMissed(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	for name, listen := range map[string]func(*testing.T, *arrivals) Receiver{"syslog": listenTCP, "syslog over TLS": listenTLS, "otlp": listenOTLP} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, got := start(t), &arrivals{}
			to := listen(t, got)
			s.ship(to, got.has)
			s.ship(to, got.has)
			if got.rows[0] > 1 {
				t.Errorf("after a restart the first row came again")
			}
			if err := to.Close(); err != nil {
				t.Error(err)
			}
		})
	}
}

// TestFile: the file has each row once and whole, also after a crash in the middle of a line, and goes on when it is rotated.
func TestFile(t *testing.T) {
	t.Parallel()
	s := start(t)
	if _, err := Open("file:"+os.DevNull, Options{Format: "json"}); err == nil {
		t.Error("the shipper takes a device, where it can't cut a torn line")
	}
	name := filepath.Join(t.TempDir(), "audit.json")
	to, err := Open("file:"+name, Options{Format: "json"})
	if err != nil {
		t.Fatal(err)
	}
	read := func(names ...string) *arrivals {
		got := &arrivals{}
		for _, name := range names {
			text, err := os.ReadFile(name)
			if err != nil {
				return got
			}
			if whole := strings.LastIndexByte(string(text), '\n'); whole > 0 { // the shipper may be writing
				got.add(t, strings.Split(string(text[:whole]), "\n")...)
			}
		}
		return got
	}
	s.ship(to, func(size uint64) bool { return read(name).has(size) })
	f, err := os.OpenFile(name, os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteString(`{"index": 12`); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	s.ship(to, func(size uint64) bool { return read(name).has(size) })
	if err := os.Rename(name, name+".1"); err != nil {
		t.Fatal(err)
	}
	s.ship(to, func(size uint64) bool { return read(name+".1", name).has(size) })
	for index, times := range read(name+".1", name).rows {
		if times != 1 {
			t.Errorf("row %d is there %d times", index, times)
		}
	}
}

// TestStateThatDoesNotFit: the shipper does not guess where it was.
func TestStateThatDoesNotFit(t *testing.T) {
	t.Parallel()
	s := start(t)
	for text, want := range map[string]string{"{": "was not written by this command", `{"cluster": "00", "next": 7}`: "belongs to another cluster"} {
		if err := os.WriteFile(s.state, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		shipper := Shipper{Client: s.auditor, To: &file{}, State: s.state, Log: slog.New(slog.DiscardHandler)}
		if err := shipper.Run(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

// TestStateHasOneShipper: two shippers with one state file would skip each other's rows after a restart.
func TestStateHasOneShipper(t *testing.T) {
	t.Parallel()
	s := start(t)
	to := &file{filepath.Join(t.TempDir(), "rows"), formats["json"]}
	s.ship(to, func(uint64) bool {
		if _, err := os.Stat(to.path); err != nil {
			return false
		}
		second := Shipper{State: s.state}
		if err := second.Run(t.Context()); err == nil || !strings.Contains(err.Error(), "in use by another shipper") {
			t.Errorf("the second shipper returns %v", err)
		}
		return true
	})
}

// TestNodesWithoutACluster: while nodes wait for a restore, the shipper waits, too. It does not blame its state file.
func TestNodesWithoutACluster(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	cfg := *c.Add("n1")
	ctx, stop := context.WithCancel(t.Context())
	var node sync.WaitGroup
	defer node.Wait()
	defer stop()
	node.Go(func() { _ = server.Run(ctx, cfg) })
	s := Shipper{Client: c.Client("/hexr/auditor/ben"), State: filepath.Join(t.TempDir(), "state")}
	if err := s.save(state{Cluster: "00", Next: 7}); err != nil {
		t.Fatal(err)
	}
	testcluster.Until(t, "the node to answer", func() bool {
		_, err := s.Client.Status(ctx)
		return err == nil
	})
	if _, err := s.follow(ctx); err == nil || needsHelp(err) {
		t.Errorf("the shipper ends with %v", err)
	}
}

// TestOCSF: an event has what the schema requires of API Activity.
func TestOCSF(t *testing.T) {
	t.Parallel()
	line, err := formats["ocsf"](&hexrv1.AuditRow{Index: 7, Operation: "get", Outcome: "canary", Path: "p", Peer: "10.0.0.1:99", Caller: "spiffe://x/agent/a/b/main"})
	if err != nil {
		t.Fatal(err)
	}
	var event map[string]any
	if err := json.Unmarshal(line, &event); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"activity_id", "actor", "api", "category_uid", "class_uid", "metadata", "severity_id", "src_endpoint", "time", "type_uid"} {
		if event[name] == nil {
			t.Errorf("%s is missing", name)
		}
	}
	if event["type_uid"] != 600302.0 || event["status_id"] != 2.0 || event["severity_id"] != 4.0 {
		t.Errorf("the read of a canary is shown as %s", line)
	}
	if other := toOCSF(&hexrv1.AuditRow{Operation: "block"}); other["activity_id"] != 99 || other["activity_name"] != "block" {
		t.Errorf("a block is shown as %v", other)
	}
}

// TestLinesAreSafeInTerminals: an agent chooses the reason of its request.
func TestLinesAreSafeInTerminals(t *testing.T) {
	t.Parallel()
	for name, encode := range formats {
		if line, err := encode(&hexrv1.AuditRow{Detail: "\u009b2J"}); err != nil || !strings.Contains(string(line), `\u009b2J`) {
			t.Errorf("%s: %q, %v", name, line, err)
		}
	}
}

// TestReplayIsNoFailure: a put that the client sent again after a failover must not alert anybody.
func TestReplayIsNoFailure(t *testing.T) {
	t.Parallel()
	if event := toOCSF(&hexrv1.AuditRow{Operation: "put", Outcome: "replayed"}); event["status_id"] != ocsfSuccess {
		t.Errorf("it is shown as %v", event)
	}
}

// TestOtherTextStays: --to names a file that somebody else wrote, by mistake.
func TestOtherTextStays(t *testing.T) {
	for _, text := range []string{"notes\nthe last one", `{"setting": 1}`} {
		name := filepath.Join(t.TempDir(), "other")
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		to, err := Open("file:"+name, Options{Format: "json"})
		if err != nil {
			t.Fatal(err)
		}
		if err := to.Send(t.Context(), []*hexrv1.AuditRow{{}}); err != nil {
			t.Fatal(err)
		}
		if now, err := os.ReadFile(name); err != nil || !strings.HasPrefix(string(now), text+"\n{") {
			t.Errorf("%q became %q, %v", text, now, err)
		}
	}
}
