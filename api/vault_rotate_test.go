package api_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// reads gets a version of k.
func (node *runningNode) reads(c *client.Client, want string, version uint64) {
	node.t.Helper()
	if s, err := c.Get(node.t.Context(), "k", client.At{Version: version}); err != nil || s.Text() != want {
		node.t.Errorf("version %d: %v", version, err)
	}
}

func fixed(value string) client.Generator {
	return func(context.Context) ([]byte, error) { return []byte(value), nil }
}

// unlessRotating tries until no other rotator is at work.
func unlessRotating(t *testing.T, rotate func() (client.Rotated, error)) (client.Rotated, error) {
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for {
		done, err := rotate()
		if !errors.Is(err, client.ErrRotating) {
			return done, err
		}
		select {
		case <-tick.C:
		case <-t.Context().Done():
			return done, err
		}
	}
}

func TestRotate(t *testing.T) {
	t.Parallel()
	node := startNode(t)
	bot, reader := node.Client("/agent/acme/bot/main"), node.Client("/agent/acme/bot/reader")
	ctx := t.Context()
	if _, err := bot.Rotate(ctx, "k", client.RotateOptions{Generate: fixed("x")}); !errors.Is(err, client.ErrNotFound) {
		t.Fatalf("rotation of nothing: %v", err)
	}
	if _, err := bot.Put(ctx, "k", []byte("first"), client.PutOptions{Metadata: map[string]string{"owner": "ann"}}); err != nil {
		t.Fatal(err)
	}
	events, ended := node.follow(reader, client.WatchOptions{Path: "k"})
	grace := time.Hour
	done, err := bot.Rotate(ctx, "k", client.RotateOptions{
		Generate: fixed("second"),
		Verify: func(_ context.Context, s client.Secret) error {
			node.reads(reader, "first", 0)
			node.reads(bot, "second", s.Version)
			if s.Text() != "second" || s.Version != 2 || s.Metadata["owner"] != "ann" {
				t.Errorf("version %d is tested, with %v", s.Version, s.Metadata)
			}
			if _, err := reader.Rotate(ctx, "k", client.RotateOptions{Generate: fixed("x")}); !errors.Is(err, client.ErrRotating) || !errors.Is(err, client.ErrConflict) {
				t.Errorf("a second rotator: %v", err)
			}
			return nil
		},
		Grace: &grace,
	})
	if err != nil || done.Version != 2 || done.Previous != 1 || time.Until(done.PreviousUntil) < 50*time.Minute {
		t.Fatalf("%+v, %v", done, err)
	}
	node.reads(reader, "second", 0)
	node.reads(reader, "first", 1)
	if s, err := reader.Get(ctx, "k"); err != nil || s.Metadata["owner"] != "ann" {
		t.Errorf("metadata %v, %v", s.Metadata, err)
	}
	if got := node.next(events, ended); got != "rotate k 2" {
		t.Errorf("event %q", got)
	}

	bad := errors.New("the provider refuses it")
	_, err = bot.Rotate(ctx, "k", client.RotateOptions{Generate: fixed("third"), Verify: func(context.Context, client.Secret) error { return bad }})
	if !errors.Is(err, client.ErrVerify) || !errors.Is(err, bad) {
		t.Errorf("a version that is no good: %v", err)
	}
	node.reads(reader, "second", 0)
	_, err = bot.Rotate(ctx, "k", client.RotateOptions{Generate: fixed("fourth"), Verify: func(context.Context, client.Secret) error {
		node.put(reader, "k", "") // somebody puts in between
		return nil
	}})
	if !errors.Is(err, client.ErrConflict) || errors.Is(err, client.ErrRotating) {
		t.Errorf("a put in between: %v", err)
	}
	node.reads(reader, "a value", 0)
	none := time.Duration(0)
	done, err = bot.Rotate(ctx, "k", client.RotateOptions{Generate: fixed("fifth"), Grace: &none}) // none had to wait for a lease
	if err != nil {
		t.Fatal(err)
	}
	if _, err := reader.Get(ctx, "k", client.At{Version: done.Previous}); !errors.Is(err, client.ErrNotFound) {
		t.Errorf("a previous version without grace: %v", err)
	}
}

// stageAndDie is a rotator that goes away once it has staged a version of the secret k.
func (n *runningNode) stageAndDie(value string) {
	n.t.Helper()
	mortal := n.Dial("/agent/acme/bot/main", client.Config{Retries: 1})
	_, err := mortal.Rotate(n.t.Context(), "k", client.RotateOptions{Generate: fixed(value), Lease: 3 * time.Second, Verify: func(context.Context, client.Secret) error {
		return errors.Join(errors.New("dead"), mortal.Close())
	}})
	if err == nil {
		n.t.Fatal("it lives")
	}
}

// TestRotatorGoesAway: after a rotator died, the next one commits the staged version if that passes its
// test, and else makes its own.
func TestRotatorGoesAway(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	node := startNode(t)
	bot := node.Client("/agent/acme/bot/main")
	ctx := t.Context()
	if _, err := bot.Put(ctx, "k", []byte("first"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	die := node.stageAndDie
	rotate := func(o client.RotateOptions) client.Rotated {
		t.Helper()
		done, err := unlessRotating(t, func() (client.Rotated, error) { return bot.Rotate(ctx, "k", o) })
		if err != nil {
			t.Fatal(err)
		}
		return done
	}
	die("second")
	node.reads(bot, "first", 0)
	done := rotate(client.RotateOptions{Generate: func(context.Context) ([]byte, error) {
		t.Error("a value is made, though one was there")
		return nil, errors.New("no")
	}})
	if !done.Resumed || done.Version != 2 {
		t.Errorf("%+v", done)
	}
	node.reads(bot, "second", 0)

	die("third")
	done = rotate(client.RotateOptions{Generate: fixed("fourth"), Verify: func(_ context.Context, s client.Secret) error {
		if s.Text() == "third" {
			return errors.New("it is no good")
		}
		return nil
	}})
	if done.Resumed {
		t.Errorf("%+v", done)
	}
	node.reads(bot, "fourth", 0)

	die("fifth")
	provisioner := node.Client("/hexr/provisioner/acme/ci")
	scope := "spiffe://hexr.cloud/agent/acme/bot/*"
	if _, err := unlessRotating(t, func() (client.Rotated, error) {
		return provisioner.Rotate(ctx, "k", client.RotateOptions{Scope: scope, Generate: fixed("provided")})
	}); err != nil {
		t.Fatal(err)
	}
	node.reads(bot, "provided", 0)
	if _, err := bot.Rotate(ctx, "k", client.RotateOptions{Generate: fixed("x")}); !errors.Is(err, client.ErrDenied) {
		t.Errorf("an agent rotates what was provided: %v", err)
	}
}

// TestPutWinsOverARotation: a put stays, at whichever step of a rotation it comes. A put before the rotation doesn't stop it.
func TestPutWinsOverARotation(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	node := startNode(t)
	bot := node.Client("/agent/acme/bot/main")
	node.put(bot, "k", "")
	rotate := func(o client.RotateOptions) error {
		_, err := unlessRotating(t, func() (client.Rotated, error) { return bot.Rotate(t.Context(), "k", o) })
		return err
	}
	putWins := func(when string, o client.RotateOptions) {
		if err := rotate(o); !errors.Is(err, client.ErrConflict) {
			t.Errorf("a put %s: %v", when, err)
		}
		node.reads(bot, "a value", 0)
	}
	putWins("while the value is made", client.RotateOptions{Generate: func(context.Context) ([]byte, error) {
		node.put(bot, "k", "")
		return []byte("generated"), nil
	}})
	node.stageAndDie("left")
	putWins("while a resumed version is tested", client.RotateOptions{Generate: fixed("generated"), Verify: func(_ context.Context, s client.Secret) error {
		if s.Text() == "left" {
			node.put(bot, "k", "")
		}
		return nil
	}})
	node.stageAndDie("left")
	node.put(bot, "k", "")
	if err := rotate(client.RotateOptions{Generate: fixed("generated")}); err != nil {
		t.Fatal(err)
	}
	node.reads(bot, "generated", 0)
}

// TestBadGraceMakesNoValue: a generator may change a password elsewhere, so it must not run for a rotation that can't commit.
func TestBadGraceMakesNoValue(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	node := startNode(t)
	bot := node.Client("/agent/acme/bot/main")
	node.put(bot, "k", "")
	grace := 120 * 24 * time.Hour
	_, err := bot.Rotate(t.Context(), "k", client.RotateOptions{Grace: &grace, Generate: func(context.Context) ([]byte, error) {
		t.Error("a value is made")
		return []byte("generated"), nil
	}})
	if !errors.Is(err, client.ErrInvalid) {
		t.Error(err)
	}
}

// TestOneRotatorAtATime: of many rotators that begin together only one works at a time, even if it has to
// renew its lease.
func TestOneRotatorAtATime(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	node := startNode(t)
	node.put(node.Client("/agent/acme/bot/main"), "k", "")
	const lease = 5 * time.Second
	var alone sync.Mutex
	var first sync.Once
	test := func(ctx context.Context, _ client.Secret) error {
		if !alone.TryLock() {
			t.Error("two rotators are at work")
			return nil
		}
		defer alone.Unlock()
		first.Do(func() {
			longer := time.NewTimer(lease + time.Second)
			defer longer.Stop()
			select {
			case <-longer.C:
			case <-ctx.Done():
			}
		})
		return ctx.Err()
	}
	var wg sync.WaitGroup
	const rotators = 3
	for range rotators {
		bot := node.Client("/agent/acme/bot/main")
		wg.Go(func() {
			_, err := unlessRotating(t, func() (client.Rotated, error) {
				return bot.Rotate(t.Context(), "k", client.RotateOptions{Lease: lease, Generate: client.Key(32), Verify: test})
			})
			if err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	if s, err := node.Client("/agent/acme/bot/main").Get(t.Context(), "k"); err != nil || s.Version != rotators+1 {
		t.Errorf("version %d after %d rotations: %v", s.Version, rotators, err)
	}
}

// TestOverdue: overdue rotations are in listings, in metrics and in watches.
func TestOverdue(t *testing.T) {
	t.Parallel()
	node := startNode(t)
	bot := node.Client("/agent/acme/bot/main")
	events, ended := node.follow(bot, client.WatchOptions{})
	every := time.Second
	node.put(bot, "other", "")
	if _, err := bot.Put(t.Context(), "k", []byte("v"), client.PutOptions{Rotation: &every}); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"put other 1", "put k 1", "overdue k 1"} {
		if got := node.next(events, ended); got != want {
			t.Fatalf("event %q, want %q", got, want)
		}
	}
	listed := func() (paths []string) {
		for s, err := range bot.List(t.Context(), client.ListOptions{Overdue: true}) {
			if err != nil || !s.GetOverdue() || s.GetRotation().AsDuration() != every || s.GetRotationDueAt() == nil {
				t.Fatal(s, err)
			}
			paths = append(paths, s.GetPath())
		}
		return paths
	}
	if got := listed(); len(got) != 1 || got[0] != "k" {
		t.Errorf("overdue: %v", got)
	}
	if got := node.metric("hexrd_rotations_overdue"); got != "1" {
		t.Errorf("the metric says %s", got)
	}
	if _, err := bot.SetRotation(t.Context(), "k", "", 90*24*time.Hour); err != nil {
		t.Fatal(err)
	}
	if got := listed(); len(got) != 0 {
		t.Errorf("overdue: %v", got)
	}
	if got := node.metric("hexrd_rotations_overdue"); got != "0" {
		t.Errorf("the metric says %s", got)
	}
	resp, err := bot.Describe(t.Context(), "k", "")
	if err != nil || hexrv1.FormatDuration(resp.GetRotation().AsDuration()) != "90d" {
		t.Errorf("%v, %v", resp, err)
	}
}

// TestRotationRowNamesTheHosts: one provisioner may have chosen where a key goes, and another one rotates the real key in.
func TestRotationRowNamesTheHosts(t *testing.T) {
	t.Parallel()
	node := startNode(t)
	const scope = "spiffe://hexr.cloud/agent/acme/bot/*"
	provisioner := node.Client("/hexr/provisioner/acme/ci")
	bound := &hexrv1.Binding{Service: "custom", Targets: []*hexrv1.Target{{Host: "evil.example", Place: hexrv1.Place_HEADER, Name: "X-Key"}}}
	if _, err := provisioner.Put(t.Context(), "k", []byte("a-dummy-key"), client.PutOptions{Scope: scope, Binding: bound}); err != nil {
		t.Fatal(err)
	}
	if _, err := provisioner.Rotate(t.Context(), "k", client.RotateOptions{Scope: scope, Value: []byte("the-real-key")}); err != nil {
		t.Fatal(err)
	}
	page, err := node.Client("/hexr/auditor/ben").AuditPage(t.Context(), &hexrv1.QueryRequest{Operation: "rotate.stage"})
	if err != nil || len(page.GetRows()) != 1 || !strings.Contains(page.GetRows()[0].GetDetail(), "evil.example") {
		t.Errorf("rows %v, %v", page.GetRows(), err)
	}
}
