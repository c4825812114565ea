package membership

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/hexrdev/hexrd/cluster"
	"github.com/hexrdev/hexrd/internal/bounded"
	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/node"
)

const lastMoveFile = "last-move"

// LastMove is where a disk runs, and the moves that led there. It is not replicated, so it tells a copy of the disk from the original.
type LastMove struct {
	Address string        `json:"address"`
	Moves   cluster.Moves `json:"moves"`
}

// LoadLastMove returns the last move of a data directory that is about to run at an address. That is a new move if the
// directory last ran elsewhere.
func LoadLastMove(dir, addr string) (LastMove, error) {
	m, err := readLastMove(dir)
	if m.Address != "" && m.Address != addr {
		m.Moves = m.Moves.Add(time.Now().UnixNano())
	}
	m.Address = addr
	return m, err
}

func readLastMove(dir string) (m LastMove, err error) {
	file := filepath.Join(dir, lastMoveFile)
	data, err := bounded.ReadFile(file, bounded.StateFile)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return m, nil
	case err != nil:
		return m, fmt.Errorf("load this node's last address: %w", err)
	case json.Unmarshal(data, &m) != nil:
		return m, fmt.Errorf("%s is damaged: remove it if this node never changed its address. Otherwise %s", file, node.ComeBack)
	}
	return m, nil
}

// Save makes the move durable, unless it already is. The caller must have the directory to itself.
func (m LastMove) Save(dir string) error {
	if saved, err := readLastMove(dir); err != nil || saved.Address == m.Address && slices.Equal(saved.Moves, m.Moves) {
		return err
	}
	data, err := json.Marshal(m)
	if err == nil {
		err = durable.WriteFile(filepath.Join(dir, lastMoveFile), data)
	}
	if err != nil {
		return fmt.Errorf("save this node's address: %w", err)
	}
	return nil
}
