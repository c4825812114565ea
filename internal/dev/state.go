package dev

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"

	"github.com/hexrdev/hexrd/internal/bounded"
	"github.com/hexrdev/hexrd/internal/datadir"
	"github.com/hexrdev/hexrd/internal/durable"
)

// stateFormat is the version of dev.json.
const stateFormat = 1

// clusterState is what a dev cluster remembers between runs.
type clusterState struct {
	Format      int         `json:"format"`
	TrustDomain string      `json:"trust_domain"`
	Nodes       []nodeState `json:"nodes"`
	Configured  bool        `json:"configured,omitempty"` // by Cluster.configure
}

type nodeState struct {
	ID      string `json:"id"`
	Address string `json:"address"`
}

func loadState(file string) (clusterState, error) {
	data, err := bounded.ReadFile(file, bounded.StateFile)
	if errors.Is(err, fs.ErrNotExist) {
		return clusterState{Format: stateFormat}, nil
	}
	if err != nil {
		return clusterState{}, fmt.Errorf("read dev state: %w", err)
	}
	var s clusterState
	if err := json.Unmarshal(data, &s); err != nil {
		return clusterState{}, fmt.Errorf("%s is damaged; remove the directory to start over: %w", file, err)
	}
	if s.Format != stateFormat {
		return clusterState{}, fmt.Errorf("%s has format %d, this hexrd reads %d: run the hexrd that wrote it, or use another --dir", file, s.Format, stateFormat)
	}
	return s, nil
}

// checkFormat refuses a dev directory that another version of hexrd wrote, before anything is written there.
func checkFormat(l Layout) error {
	s, err := loadState(l.state())
	if err != nil {
		return err
	}
	for _, n := range s.Nodes {
		if err := datadir.CheckFormat(l.data(n.ID)); err != nil {
			return fmt.Errorf("%w. For an empty dev cluster, use another --dir", err)
		}
	}
	return nil
}

func (s clusterState) save(file string) error {
	data, err := json.MarshalIndent(s, "", "  ")
	if err != nil {
		return err
	}
	return durable.WriteFile(file, append(data, '\n'))
}
