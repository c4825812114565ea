package node

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/internal/fault"
	"github.com/hexrdev/hexrd/seal"
	"github.com/hexrdev/hexrd/store"
)

// sink takes a new snapshot: a checkpoint of this node's store, or another node's stream.
type sink struct {
	s     *snapshots
	meta  raft.SnapshotMeta
	dir   string
	began time.Time

	pipe   *io.PipeWriter // of a stream
	result chan error
	closed bool
}

func (k *sink) ID() string { return k.meta.ID }

// fill makes a checkpoint of the store in the sink. It checks that the copy opens, since raft then drops the entries before it.
func (k *sink) fill(from *store.Store) error {
	dir := filepath.Join(k.dir, contentDir)
	if err := from.Checkpoint(dir); err != nil {
		return err
	}
	_, err := store.Inspect(dir, k.s.keys)
	return err
}

func (k *sink) Write(p []byte) (int, error) {
	if k.pipe == nil {
		dir := filepath.Join(k.dir, contentDir)
		if err := os.Mkdir(dir, 0o700); err != nil {
			return 0, err
		}
		pr, pw := io.Pipe()
		k.pipe, k.result = pw, make(chan error, 1)
		go func() {
			err := readArchive(pr, dir, func(keys []byte) (*seal.Keyring, error) { return k.s.keys, k.s.installKeys(keys) })
			_ = pr.CloseWithError(cmp.Or(err, errAfterEnd))
			k.result <- err
		}()
	}
	return k.pipe.Write(p)
}

// errAfterEnd is for bytes after the end of a complete stream.
var errAfterEnd = fmt.Errorf("%w: trailing data after its end", errArchive)

// Close makes the snapshot durable, and List returns it from now on.
func (k *sink) Close() error {
	if k.closed {
		return nil
	}
	k.closed = true
	if k.pipe != nil {
		_ = k.pipe.Close()
		err := <-k.result
		if err == nil {
			err = k.s.checkReceived(filepath.Join(k.dir, contentDir))
		}
		if err != nil {
			return errors.Join(fmt.Errorf("receive snapshot: %w", err), durable.RemoveAll(k.dir))
		}
	}
	if err := k.finish(); err != nil {
		return errors.Join(k.s.failed(fmt.Errorf("write snapshot: %w", err)), durable.RemoveAll(k.dir))
	}
	k.s.failures.Store(0)
	k.s.made.Add(1)
	k.s.took.Store(int64(time.Since(k.began)))
	k.s.removeOld()
	return nil
}

func (k *sink) finish() error {
	data, err := json.Marshal(k.meta)
	if err != nil {
		return err
	}
	sealed, err := k.s.keys.SealRow(k.s.metaAD(k.meta.ID), data)
	if err != nil {
		return err
	}
	if err := durable.WriteFile(filepath.Join(k.dir, metaFile), sealed); err != nil {
		return err
	}
	fault.Point("snapshot.written")
	if err := os.Rename(k.dir, filepath.Join(k.s.dir, k.meta.ID)); err != nil {
		return err
	}
	fault.Point("snapshot.renamed")
	return durable.SyncDir(k.s.dir)
}

// Cancel drops what was received.
func (k *sink) Cancel() error {
	if k.closed {
		return nil
	}
	k.closed = true
	if k.pipe != nil {
		_ = k.pipe.CloseWithError(errArchive)
		if err := <-k.result; errors.Is(err, syscall.ENOSPC) {
			k.s.log.Warn("the leader's snapshot does not fit on the data disk; grow the disk or free some space")
		} else if err != nil {
			k.s.log.Debug("discarding a partially received snapshot")
		}
	}
	return durable.RemoveAll(k.dir)
}
