package lasting

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"

	"github.com/hexrdev/hexrd/internal/dev"
)

const (
	syncTimeout = 45 * time.Second
	// settleTime lets an import finish before the front reopens. It is also the pause between attempts to listen, which cost nothing.
	settleTime = time.Second
	// maxPause is the longest one after other failures, each of which may add an audit row.
	maxPause = time.Minute
)

// keeper makes one front follow its directory and its agent's secrets. Only its goroutine uses front.
type keeper struct {
	devDir   string
	dir      Dir
	requests chan chan<- dev.FrontStatus
	front    *front // nil: closed
}

func (k *keeper) run(ctx context.Context) {
	defer k.close()
	changes, due, pause := make(chan struct{}, 1), time.After(0), settleTime
	for {
		var reply chan<- dev.FrontStatus
		select {
		case <-ctx.Done():
			return
		case <-changes:
			if due == nil {
				due = time.After(settleTime)
			}
			continue
		case <-due:
		case reply = <-k.requests:
		}
		err := k.sync(ctx, changes)
		switch {
		case err == nil:
			due, pause = nil, settleTime
		case errors.Is(err, errListen): // after a reboot, the bridge appears only when Docker starts
			due = time.After(settleTime)
		default:
			due, pause = time.After(pause), min(2*pause, maxPause)
		}
		if reply != nil {
			reply <- k.status(err)
		}
	}
}

// sync reopens the front only if it would differ, since that closes its connections.
func (k *keeper) sync(ctx context.Context, changes chan<- struct{}) error {
	ctx, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()
	projects, err := dev.LoadProjects(k.devDir)
	if err != nil {
		return err
	}
	s, err := k.dir.load()
	if err != nil || !slices.ContainsFunc(projects, s.belongsTo) {
		if k.close(); errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	}
	if k.front != nil && k.front.state == s {
		switch current, err := k.front.isCurrent(ctx); {
		case err != nil:
			return err
		case current:
			return k.front.writeFiles() // the user may have deleted one
		}
	}
	k.close()
	k.front = &front{state: s, dir: k.dir, devDir: k.devDir}
	if err = k.front.open(ctx, changes); err != nil {
		k.close()
	}
	return err
}

func (k *keeper) status(err error) (status dev.FrontStatus) {
	if status.Route = route(); err != nil {
		status.Failure = err.Error()
	}
	if k.front != nil {
		if status.Notes = k.front.notes.take(); k.front.Containers {
			status.Vars = k.front.vars
		}
	}
	return status
}

func (k *keeper) close() {
	if k.front != nil {
		k.front.close()
		k.front = nil
	}
}
