package backup

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/sleep"
)

const (
	firstPause = 5 * time.Second // after a failure; it doubles
	maxPause   = 10 * time.Minute
	// hangTimeout ends a backup that would never end by itself.
	hangTimeout = 6 * time.Hour
)

// Stored is a backup that is complete in its place.
type Stored struct {
	Name string    `json:"name"`
	Size int64     `json:"size"`
	Time time.Time `json:"time"` // everything that was written before is in it
}

// ownerOf returns the cluster's name in the names of its backups. It includes the epoch, so that a recovered cluster never prunes
// backups from before the recovery, which may hold what it lost. The original of a restored cluster may even still run, and write
// its backups to the same place.
func ownerOf(clusterID, epoch string) string {
	if epoch == "" {
		return clusterID
	}
	return clusterID + "." + epoch
}

// Create stores a backup of the cluster, and tells the cluster so.
func Create(ctx context.Context, c *client.Client, p *Place) (Stored, error) {
	if err := p.checkFree(); err != nil {
		return Stored{}, err
	}
	b, err := c.Backup(ctx)
	if err != nil {
		return Stored{}, err
	}
	defer func() { _ = b.Close() }()
	s := Stored{Time: b.Time}
	if s.Name, s.Size, err = p.write(ctx, ownerOf(b.ClusterID, b.Epoch), b.Time, b); err != nil {
		return Stored{}, err
	}
	if err := c.BackupStored(ctx, b.Time); err != nil {
		return s, fmt.Errorf("the backup is stored as %s, but the cluster does not know of it: %w", s.Name, err)
	}
	return s, nil
}

// Schedule backs a cluster up again and again.
type Schedule struct {
	Where string // a folder, as Open takes it
	Every time.Duration
	Keep  int // how many of this cluster's backups stay
	Dial  func(context.Context) (*client.Client, error)
	Log   *slog.Logger
}

// Run goes on until ctx ends. It tries again after every failure, and after a restart it goes on with the backups
// that it finds.
func (s Schedule) Run(ctx context.Context) {
	retry := firstPause
	for {
		next, err := s.backUp(ctx)
		pause := min(time.Until(next), s.Every)
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			pause, retry = min(retry, s.Every), min(2*retry, maxPause)
			s.Log.Error("no backup was made: it is tried again", "error", err, "pause", pause.String())
		default:
			retry = firstPause
		}
		if !sleep.For(ctx, pause) {
			return
		}
	}
}

// backUp makes a backup if one is due, and returns when the next one is. It connects anew each time, with a new SVID.
func (s Schedule) backUp(ctx context.Context) (next time.Time, err error) {
	ctx, cancel := context.WithTimeout(ctx, hangTimeout)
	defer cancel()
	p, err := Open(ctx, s.Where)
	if err != nil {
		return next, err
	}
	defer func() { err = errors.Join(err, p.Close()) }()
	if p.name != "" {
		return next, fmt.Errorf("%s is no folder: write a slash at its end", s.Where)
	}
	c, err := s.Dial(ctx)
	if err != nil {
		return next, err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	status, err := c.Status(ctx)
	if err != nil {
		return next, err
	}
	owner := ownerOf(status.GetClusterId(), status.GetEpoch())
	newest, err := p.newest(ctx, owner)
	if err != nil || time.Since(newest) < s.Every {
		return newest.Add(s.Every), err
	}
	made, err := Create(ctx, c, p)
	if err != nil {
		return next, err
	}
	s.Log.Info("a backup is stored", "name", made.Name, "bytes", made.Size)
	return made.Time.Add(s.Every), p.prune(ctx, owner, s.Keep)
}
