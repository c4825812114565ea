package client

import (
	"context"
	"errors"
	"io"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// maxSilence is how long a node may send no event before the client leaves it. Nodes send a
// bookmark every 2 s.
const maxSilence = 7 * time.Second

// WatchOptions select what to watch. The zero value selects everything that the caller may read,
// from now on.
type WatchOptions struct {
	Prefix string // of paths
	Path   string // exactly this one, in place of a prefix
	Scope  string // provisioners and operators name one
	After  string // the cursor of an event seen before
}

// Watch calls fn for each change to the secrets that o selects. Events hold no values, so call [Client.Get] to read a changed
// secret. Watch blocks, and calls fn from the caller's goroutine, one event at a time.
//
// Each change arrives once and in order. If a node fails, Watch continues at another node, after the last event that fn has seen.
// Two types of event are not changes:
//
//   - BOOKMARK says that all changes up to its cursor have been sent. It is the first event, and then arrives every 2 s. To miss
//     no change, read your secrets after the first event, and not before it.
//   - RESYNC says that the cluster no longer has the changes that this watch missed. Read your secrets again. If o.After is too
//     old, RESYNC is the first event.
//
// Watch never returns nil. It returns ctx's error when ctx is done, fn's error when fn fails, and an [Error] when the caller loses
// its access or the client is closed. Before the first event, it also gives up if the quorum is lost or Config.Retries is used up.
// After the first event, it waits for the cluster to return.
func (c *Client) Watch(ctx context.Context, o WatchOptions, fn func(*hexrv1.WatchEvent) error) error {
	req := &hexrv1.WatchRequest{Prefix: o.Prefix, Path: o.Path, Scope: o.Scope, After: o.After}
	w := &watch{client: c, req: req, fn: fn}
	r := c.newRoute()
	for pauses := 0; ; pauses++ {
		w.heard = false
		before := r.node.presented()
		err := c.logInAgain(ctx, c.cfg.Timeout, w.follow(ctx, r.node))
		switch {
		case w.fnErr != nil:
			return w.fnErr
		case ctx.Err() != nil:
			return ctx.Err()
		case reasonOf(err) == "TOO_MANY_STREAMS" && pauses < c.members.count(): // another node may have room
		case c.reconnectIfRenewed(r.node, before, err), !w.begun && r.sidestep(ctx, err):
			continue
		case !w.mayGoOn(err):
			return err
		case !w.begun && (r.lostQuorum(r.failed(err)) || pauses >= c.cfg.Retries):
			return err
		}
		if w.heard {
			pauses = 0
			r.resumed()
		} else if !c.pacer.overloaded() { // otherwise the crowd is still there
			w.retry = 0
		}
		r.advance(err)
		select {
		case <-time.After(backoffAfter(pauses, maxWatchPause) + w.retry):
		case <-ctx.Done():
			return ctx.Err()
		case <-c.ctx.Done():
			return err
		}
		r.node = c.members.node() // calls may have found a node meanwhile
	}
}

// watch is the state of one Watch, which may go from node to node.
type watch struct {
	client *Client
	req    *hexrv1.WatchRequest
	fn     func(*hexrv1.WatchEvent) error
	begun  bool          // an event came, from any node
	heard  bool          // an event came from this node
	fnErr  error         // that fn returned
	retry  time.Duration // that the last node asked for before the next try
}

// mayGoOn reports whether to open the watch again after err.
func (w *watch) mayGoOn(err error) bool {
	return w.client.mayResume(err, w.begun) || errors.Is(err, io.EOF) || reasonOf(err) == "SLOW_CONSUMER"
}

// follow reads the events of one node until that ends the stream or falls silent.
func (w *watch) follow(ctx context.Context, n *node) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	timeout := time.AfterFunc(w.client.cfg.AttemptTimeout+maxSilence, func() {
		cancel()
		n.checkGRPC()
	})
	defer timeout.Stop()
	stream, err := hexrv1.NewVaultClient(n).Watch(ctx, w.req)
	if err != nil {
		return fromStatus(err)
	}
	for {
		e, err := stream.Recv()
		if err != nil {
			return fromStatus(err)
		}
		timeout.Stop() // while fn runs
		if err := w.handle(e); err != nil {
			w.fnErr = err
			return err
		}
		timeout.Reset(maxSilence)
	}
}

func (w *watch) handle(e *hexrv1.WatchEvent) error {
	reconnected := w.begun && !w.heard && e.GetType() == hexrv1.WatchEvent_BOOKMARK
	if !w.heard {
		w.client.members.served()
	}
	if e.GetType() == hexrv1.WatchEvent_BOOKMARK {
		w.retry = time.Duration(e.GetRetryMs()) * time.Millisecond
	}
	w.begun, w.heard = true, true
	if !reconnected { // the first bookmark of a further node says nothing new
		if err := w.fn(e); err != nil {
			return err
		}
	}
	w.req.After = e.GetCursor()
	return nil
}
