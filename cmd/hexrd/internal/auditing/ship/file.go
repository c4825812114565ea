package ship

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/durable"
)

// maxLine is longer than any row's line.
const maxLine = 128 << 10

// file appends rows to a file, a line each. It opens the file each time, so that others can rotate it.
type file struct {
	path   string
	encode format
}

// Send returns when the rows are on disk.
func (f *file) Send(_ context.Context, rows []*hexrv1.AuditRow) (err error) {
	var lines bytes.Buffer
	for _, r := range rows {
		line, err := f.encode(r)
		if err != nil {
			return err
		}
		lines.Write(append(line, '\n'))
	}
	out, err := os.OpenFile(f.path, os.O_CREATE|os.O_RDWR|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, out.Close()) }()
	end, err := cutTornLine(out)
	if err != nil {
		return err
	}
	if _, err := out.Write(lines.Bytes()); err != nil {
		return err
	}
	if err := out.Sync(); err != nil || end > 0 {
		return err
	}
	return durable.SyncDir(filepath.Dir(f.path))
}

func (f *file) MaxPages() int { return backlogPages }

func (f *file) Close() error { return nil }

// cutTornLine removes what a crash or a full disk left of a line, whose row is sent again. Other text without a line break is
// not a torn row, so it stays and gets one. cutTornLine returns the file's length.
func cutTornLine(f *os.File) (int64, error) {
	size, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return 0, err
	}
	tail := make([]byte, min(size, maxLine))
	if _, err := f.ReadAt(tail, size-int64(len(tail))); err != nil {
		return 0, err
	}
	switch line := tail[bytes.LastIndexByte(tail, '\n')+1:]; {
	case len(line) == 0:
		return size, nil
	case line[0] == '{' && !json.Valid(line):
		size -= int64(len(line))
		return size, f.Truncate(size)
	}
	_, err = f.WriteString("\n")
	return size, err
}
