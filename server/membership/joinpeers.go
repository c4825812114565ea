package membership

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/internal/bounded"
	"github.com/hexrdev/hexrd/internal/durable"
)

const (
	joinPeersFile   = "join-peers"
	joinPeersFormat = 2
)

// saveJoinPeers writes down the members of the cluster that admitted this node. They are all
// that it knows of the cluster until raft's configuration has arrived, also after a crash.
func saveJoinPeers(dir string, resp *clusterpb.JoinResponse) error {
	data, err := proto.Marshal(&clusterpb.JoinPeers{
		Format: joinPeersFormat, Members: resp.GetMembers(), Epoch: resp.GetEpoch(), Index: resp.GetIndex(),
	})
	if err == nil {
		err = durable.WriteFile(filepath.Join(dir, joinPeersFile), data)
	}
	if err != nil {
		return fmt.Errorf("save the members that admitted this node: %w", err)
	}
	return nil
}

// LoadJoinPeers returns the members that admitted this node; nil if the cluster began on it.
func LoadJoinPeers(dir string) (*clusterpb.JoinPeers, error) {
	file := filepath.Join(dir, joinPeersFile)
	data, err := bounded.ReadFile(file, bounded.StateFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var saved clusterpb.JoinPeers
	switch {
	case err != nil:
		return nil, fmt.Errorf("load the members that admitted this node: %w", err)
	case proto.Unmarshal(data, &saved) != nil:
		return nil, fmt.Errorf("%s can't be read: remove it; if the node had not finished joining, empty the data directory", file)
	case saved.GetFormat() != joinPeersFormat:
		return nil, fmt.Errorf("format %d of %s is unknown: run a newer hexrd", saved.GetFormat(), file)
	}
	return &saved, nil
}
