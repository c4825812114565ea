package raftlog

import (
	"context"
	"errors"

	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/hexrdev/hexrd/internal/quiet"
	"github.com/hexrdev/hexrd/internal/uncached"
)

// ScrubVotes checks that the next start could read the term and the vote from the disk. Raft's own writes of them wait meanwhile.
func (l *Log) ScrubVotes(ctx context.Context) error {
	v := l.votes
	v.mu.Lock()
	defer v.mu.Unlock()
	if err := errors.Join(uncached.Compare(ctx, v.path), checkBolt(v.path, votesContent)); err != nil {
		return err
	}
	return quiet.Guard(votesFile, func() error {
		for _, key := range votesKeys {
			if _, err := v.get(key); err != nil && !errors.Is(err, raftboltdb.ErrKeyNotFound) {
				return err
			}
		}
		return nil
	})
}
