package node

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/hexrdev/hexrd/internal/quiet"
	"github.com/hexrdev/hexrd/internal/tasks"
)

// TestPanicsEndTheNode: a panic while an entry is applied, or in a goroutine of
// the node, ends it with an error; the log holds nothing of the value.
func TestPanicsEndTheNode(t *testing.T) {
	t.Parallel()
	const canary = "canary-7f3a"
	var log bytes.Buffer
	logger := slog.New(slog.NewTextHandler(&log, nil))
	n := tasks.New(logger, func() {})
	m := &machine{log: logger, fail: n.Fail} // no store: Apply panics
	if a, ok := m.Apply(&raft.Log{Data: []byte(canary)}).(applied); !ok || !errors.Is(a.err, quiet.ErrPanic) {
		t.Errorf("applied: %v", a)
	}
	if !errors.Is(n.Err(), quiet.ErrPanic) {
		t.Errorf("the node goes on: %v", n.Err())
	}
	n = tasks.New(logger, func() {})
	n.Go(func(context.Context) { panic(canary) })
	n.Wait()
	if err := n.Err(); !errors.Is(err, quiet.ErrPanic) || strings.Contains(err.Error(), canary) {
		t.Error(err)
	}
	if strings.Contains(log.String(), canary) || !strings.Contains(log.String(), "(*machine).Apply") {
		t.Errorf("the log: %s", log.String())
	}
}
