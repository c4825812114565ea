package node

import (
	"io"
	"sync"

	"github.com/hashicorp/raft"
)

// source streams a snapshot. The stream begins with the first Read: machine.Restore never reads, and takes the
// directory.
type source struct {
	s     *snapshots
	meta  *raft.SnapshotMeta
	dir   string
	keys  []byte
	files []archiveFile

	pipe *io.PipeReader
	done chan struct{}
	once sync.Once
}

func (r *source) Read(p []byte) (int, error) {
	if r.pipe == nil {
		pr, pw := io.Pipe()
		r.pipe, r.done = pr, make(chan struct{})
		go func() {
			defer close(r.done)
			err := r.s.verify(r.meta.ID)
			if err == nil {
				err = writeArchive(pw, r.s.keys, r.keys, r.dir, r.files)
			}
			_ = pw.CloseWithError(err)
		}()
	}
	return r.pipe.Read(p)
}

func (r *source) Close() error {
	r.once.Do(func() {
		if r.pipe != nil {
			_ = r.pipe.Close()
			<-r.done
		}
		clear(r.keys)
		r.s.release(r.meta.ID)
	})
	return nil
}
