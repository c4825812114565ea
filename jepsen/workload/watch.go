package workload

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/jepsen/arena"
	"github.com/hexrdev/hexrd/jepsen/history"
)

const (
	// watchedAgent also runs the rotation workload, so that its watchers see commits.
	watchedAgent = "/agent/acme/watched/main"
	watchPaths   = 3 // in each of two scopes
	lastChange   = "watch/last"
	changePause  = 60 * time.Millisecond
	watchPause   = 300 * time.Millisecond // between two watches, so that changes pile up

	shortWatch = 2 * time.Second
	longWatch  = 15 * time.Second // enough for the client to leave a silent node
)

// addWatch adds a writer and two watchers. Both start from a cursor that precedes every change.
func (l *Load) addWatch(ctx context.Context, s *Session) error {
	var cursor string
	errBegun := errors.New("the watch has begun")
	first := s.doWith(ctx, rand.New(rand.NewPCG(l.Seed, 98)), nil, history.Op{Kind: history.Watch},
		func(ctx context.Context, c *client.Client, _ *history.Op) error {
			err := c.Watch(ctx, client.WatchOptions{}, func(e *hexrv1.WatchEvent) error {
				cursor = e.GetCursor()
				return errBegun
			})
			if errors.Is(err, errBegun) {
				return nil
			}
			return err
		})
	if first.Outcome != history.OK {
		return fmt.Errorf("get a cursor: %s", first.Reason)
	}
	watchers := []*watcher{{session: s, cursor: cursor}, {session: s, cursor: cursor, hops: true}}
	for _, w := range watchers {
		l.employ(w, 1)
	}
	l.employ(&changer{session: s, watchers: watchers}, 2)
	return nil
}

// watcher follows all of an agent's secrets. Each of its watches resumes where the previous one ended.
type watcher struct {
	session *Session
	hops    bool // it moves between random nodes, instead of leaving failover to the client
	cursor  string
	sawLast atomic.Bool
}

func (w *watcher) Run(ctx context.Context, worker int, r *rand.Rand) {
	for ctx.Err() == nil {
		var node *arena.Node
		length := longWatch
		if w.hops {
			node, length = pick(r, w.session.cluster.Members()), shortWatch
		}
		watch, cancel := context.WithCancel(ctx)
		timer := time.AfterFunc(length, cancel)
		w.session.doWith(watch, r, node, history.Op{Workload: "watch", Worker: worker, Kind: history.Watch}, w.follow)
		timer.Stop()
		cancel()
		rest(ctx, r, watchPause)
	}
}

// follow records events until ctx ends. That counts as success if a node has answered.
func (w *watcher) follow(ctx context.Context, c *client.Client, o *history.Op) error {
	answered := false
	err := c.Watch(ctx, client.WatchOptions{After: w.cursor}, func(e *hexrv1.WatchEvent) error {
		answered, w.cursor = true, e.GetCursor()
		if e.GetType() != hexrv1.WatchEvent_BOOKMARK {
			o.Events = append(o.Events, history.Event{
				Kind: strings.ToLower(e.GetType().String()), Path: e.GetPath(), Scope: e.GetScope(), Version: e.GetVersion(),
				Time: e.GetTime().AsTime().UnixNano(),
			})
		}
		if e.GetPath() == lastChange {
			w.sawLast.Store(true)
		}
		return nil
	})
	if answered && ctx.Err() != nil {
		return nil
	}
	return err
}

// changer puts, deletes and undeletes secrets of an agent and of its process. A watch has to merge the two scopes.
type changer struct {
	session  *Session
	watchers []*watcher
	values   atomic.Uint64
}

func (w *changer) Run(ctx context.Context, worker int, r *rand.Rand) {
	for ctx.Err() == nil {
		o := history.Op{Workload: "watch", Worker: worker, Scope: []string{"", "main"}[r.IntN(2)]}
		o.Path = fmt.Sprintf("watch/%s%d", o.Scope, r.IntN(watchPaths))
		switch r.IntN(4) {
		case 0:
			o.Kind = history.Delete
		case 1:
			o.Kind = history.Undelete
		default:
			o.Kind, o.Value = history.Put, w.value()
		}
		w.session.Do(ctx, r, pick(r, w.session.cluster.Members()), o)
		rest(ctx, r, changePause)
	}
}

func (w *changer) value() string { return fmt.Sprintf("w%d", w.values.Add(1)) }

// Last changes one more secret until every watcher has seen that. A single change could fall into a resync.
func (w *changer) Last(ctx context.Context, r *rand.Rand) {
	for ctx.Err() == nil && slices.ContainsFunc(w.watchers, func(w *watcher) bool { return !w.sawLast.Load() }) {
		w.session.Do(ctx, r, nil, history.Op{Workload: "watch", Worker: history.LastWorker, Kind: history.Put, Path: lastChange, Value: w.value()})
		rest(ctx, r, patience)
	}
}
