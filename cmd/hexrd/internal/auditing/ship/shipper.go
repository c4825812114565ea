// Package ship sends audit rows to where an organisation collects its logs, as they are appended.
package ship

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"time"

	"golang.org/x/sync/errgroup"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/bounded"
	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/internal/sleep"
)

const (
	firstPause = time.Second // after a failure; it doubles
	maxPause   = time.Minute
)

// Receiver takes audit rows. When Send returns nil, it has all of them.
type Receiver interface {
	Send(ctx context.Context, rows []*hexrv1.AuditRow) error
	// MaxPages is how many of a node's pages one Send may take. A page has up to 256 rows.
	MaxPages() int
	Close() error
}

// errRejected means that the receiver has processed the batch, and will never accept some of its rows.
var errRejected = errors.New("rows were rejected")

// Shipper sends a cluster's audit rows to a receiver, in order, and misses none. A row that was sent while the shipper
// or the receiver failed may come again, with the same leaf hash. Its index alone does not tell: after a recovery from a
// lost quorum or a backup, the rows from there on have indexes that others had before.
type Shipper struct {
	Client *client.Client
	To     Receiver
	State  string // the file that says which rows the receiver has; if there is none, Run makes it, and begins with the oldest row
	Log    *slog.Logger
}

// state is what the state file holds.
type state struct {
	Cluster string `json:"cluster"`
	Epoch   string `json:"epoch"` // of Next
	Next    uint64 `json:"next"`  // the receiver has the rows before this one
}

// Run sends rows until ctx ends. It waits and tries again when the cluster or the receiver fails. It returns an error
// only where somebody has to do something first.
func (s *Shipper) Run(ctx context.Context) error {
	lock, err := durable.Lock(s.State + ".lock") // not the file itself, which every save replaces
	if errors.Is(err, durable.ErrLocked) {
		return fmt.Errorf("%w %s is in use by another shipper: stop that one, or use a separate file", errState, s.State)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errState, err)
	}
	defer func() { _ = lock.Close() }()
	var pause time.Duration
	for {
		sent, err := s.follow(ctx)
		switch {
		case ctx.Err() != nil:
			return nil
		case needsHelp(err):
			return err
		case sent || pause == 0:
			pause = firstPause
		default:
			pause = min(2*pause, maxPause)
		}
		s.Log.Error("could not send audit rows; will retry", "error", err, "pause", pause.String())
		if !sleep.For(ctx, pause) {
			return nil
		}
	}
}

// errState is of a state file that does not fit.
var errState = errors.New("the state file")

func needsHelp(err error) bool {
	for _, e := range []error{errState, client.ErrDenied, client.ErrInvalid, client.ErrNotFound} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

// follow sends rows until something fails. It reports whether the receiver took any.
func (s *Shipper) follow(ctx context.Context) (sent bool, err error) {
	at, err := s.resume(ctx)
	if err != nil {
		return false, err
	}
	pages, stop := s.tail(ctx, at)
	defer func() { _ = stop() }()
	for batch := range batches(pages, s.To.MaxPages()) {
		switch err := s.To.Send(ctx, batch.GetRows()); {
		case errors.Is(err, errRejected):
			s.Log.Error("the receiver dropped audit rows; read them with `hexrd audit query`", "error", err, "first", at.Next, "last", batch.GetNext()-1)
		case err != nil:
			return sent, fmt.Errorf("the receiver: %w", err)
		}
		sent = true
		at.Epoch, at.Next = batch.GetEpoch(), batch.GetNext()
		if err := s.save(at); err != nil {
			return sent, err
		}
	}
	err = stop()
	if errors.Is(err, client.ErrNotFound) {
		return sent, fmt.Errorf("%w %s: the nodes removed rows starting at %d before they were sent; an archive has them. Delete the file to continue with the oldest row on the nodes", errState, s.State, at.Next)
	}
	return sent, err
}

// tail reads pages ahead of the receiver, and closes the channel when that fails. stop ends the reading, and returns its error.
func (s *Shipper) tail(ctx context.Context, from state) (_ <-chan *hexrv1.TailResponse, stop func() error) {
	ctx, cancel := context.WithCancel(ctx)
	pages := make(chan *hexrv1.TailResponse, s.To.MaxPages())
	var reading errgroup.Group
	reading.Go(func() error {
		defer close(pages)
		return s.Client.AuditTailPages(ctx, &hexrv1.TailRequest{From: new(from.Next), Epoch: new(from.Epoch)}, func(page *hexrv1.TailResponse) error {
			select {
			case pages <- page:
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		})
	})
	return pages, func() error {
		cancel()
		return reading.Wait()
	}
}

// resume reads where to go on, and makes sure that it is a place in this cluster's audit.
func (s *Shipper) resume(ctx context.Context) (at state, err error) {
	cluster, err := s.Client.Status(ctx)
	if err != nil {
		return at, err
	}
	if cluster.GetClusterId() == "" { // the nodes that answer have empty disks
		return at, fmt.Errorf("%s is %s", cluster.GetNode(), cluster.GetNotReady())
	}
	text, err := bounded.ReadFile(s.State, bounded.StateFile)
	if errors.Is(err, fs.ErrNotExist) {
		first, err := s.Client.AuditPage(ctx, &hexrv1.QueryRequest{PageSize: 1})
		if err != nil {
			return at, err
		}
		at = state{cluster.GetClusterId(), cluster.GetEpoch(), first.GetRemoved()}
		return at, s.save(at)
	}
	if err != nil {
		return at, fmt.Errorf("%w: %w", errState, err)
	}
	if err := json.Unmarshal(text, &at); err != nil {
		return at, fmt.Errorf("%w %s was not written by this command: %w", errState, s.State, err)
	}
	if at.Cluster != cluster.GetClusterId() {
		return at, fmt.Errorf("%w %s belongs to another cluster, %s: use a separate file for each cluster", errState, s.State, at.Cluster)
	}
	return at, nil
}

func (s *Shipper) save(at state) error {
	text, err := json.Marshal(at)
	if err != nil {
		return err
	}
	if err := durable.WriteFile(s.State, text); err != nil {
		return fmt.Errorf("%w: %w", errState, err)
	}
	return nil
}
