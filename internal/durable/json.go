package durable

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"

	"github.com/hexrdev/hexrd/internal/bounded"
)

// UpdateJSON lets change edit the value in a file, and returns the result. A missing file holds the zero value. NAME.lock excludes
// other updates meanwhile. If change fails, the file stays as it was.
func UpdateJSON[T any](ctx context.Context, name string, change func(*T) error) (value T, _ error) {
	lock, err := Await(ctx, Lock, name+".lock")
	if err != nil {
		return value, err
	}
	defer func() { _ = lock.Close() }()
	before, err := bounded.ReadFile(name, bounded.StateFile)
	if err == nil {
		err = json.Unmarshal(before, &value)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return value, fmt.Errorf("read %s: %w", name, err)
	}
	if err := change(&value); err != nil {
		return value, err
	}
	after, err := json.Marshal(value)
	if err != nil || bytes.Equal(before, after) {
		return value, err
	}
	return value, WriteFile(name, after)
}
