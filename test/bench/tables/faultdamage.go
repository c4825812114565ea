package main

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/bench"
	"github.com/hexrdev/hexrd/internal/dev"
)

// The secrets fill about two memtables, so that the stores write tables. faultworker.py has the same number.
const (
	damageSecrets   = 1000
	damageValueSize = 32_000
)

// damageDisk flips a bit in the leader's store, and lets both clients read every secret.
func (f *faults) damageDisk(ctx context.Context) (err error) {
	r, err := newRun(ctx, f.options)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.close()) }()
	if err := r.putLargeSecrets(ctx); err != nil {
		return err
	}
	leader, err := r.damageLeader(ctx)
	if err != nil {
		return err
	}
	clients, err := r.startFaultClients(ctx, f.python, readAll)
	if err != nil {
		return err
	}
	defer clients.close()
	if now, err := bench.LeaderOf(ctx, r.nodes); err != nil || now != leader {
		return errors.Join(err, errors.New("the damaged node lost its leadership before the clients began to read"))
	}
	if err := clients.call(r.say); err != nil {
		return err
	}
	for _, c := range clients {
		f.record("damaged disk, slowest "+c.Ready+" call", c)
		for _, count := range c.saw.Errors {
			f.damageErrors += count
		}
	}
	return checkExitedForDamage(r.Nodes(ctx)[leader])
}

func (r *run) putLargeSecrets(ctx context.Context) error {
	c, err := r.dial(ctx, bench.Agent(0))
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	for i := range damageSecrets {
		text := hex.AppendEncode(nil, bench.Value(damageValueSize/2)) // Python's get returns text
		if _, err := c.Put(ctx, largeSecret(i), text, client.PutOptions{}); err != nil {
			return err
		}
	}
	return nil
}

func largeSecret(i int) string { return fmt.Sprintf("large/%d", i) }

// damageLeader stops the leader, flips a bit in its store, and makes it the leader again. It returns the node's index.
func (r *run) damageLeader(ctx context.Context) (int, error) {
	leader, err := bench.LeaderOf(ctx, r.nodes)
	if err != nil {
		return 0, err
	}
	node, err := r.Signal(ctx, r.nodes[leader].ID, "TERM")
	if err != nil {
		return 0, err
	}
	if err := flipBitOfLargestTable(node.DataDir); err != nil {
		return 0, err
	}
	if err := r.startNode(ctx, node.ID); err != nil {
		return 0, err
	}
	op, err := r.dial(ctx, operator)
	if err != nil {
		return 0, err
	}
	defer func() { _ = op.Close() }()
	_, err = op.TransferLeadership(ctx, node.ID)
	return leader, err
}

func flipBitOfLargestTable(dataDir string) error {
	tables, err := filepath.Glob(filepath.Join(dataDir, "store", "db", "*.sst"))
	if err != nil {
		return err
	}
	var largest string
	var content []byte
	for _, table := range tables {
		data, err := os.ReadFile(table)
		if err != nil {
			return err
		}
		if len(data) > len(content) {
			largest, content = table, data
		}
	}
	if largest == "" {
		return errors.New("the store has written no table")
	}
	content[len(content)/2] ^= 1
	return os.WriteFile(largest, content, 0o600)
}

// checkExitedForDamage fails unless the node has exited, and has logged a bad block.
func checkExitedForDamage(node dev.NodeInfo) error {
	if node.State != "exited" {
		return fmt.Errorf("%s is still %s, so no get has met the bad block", node.ID, node.State)
	}
	log, err := os.ReadFile(node.LogFile)
	if err != nil {
		return err
	}
	if !bytes.Contains(log, []byte(".sst can't be read")) {
		return fmt.Errorf("%s has exited, but its log names no bad table:\n%s", node.ID, log)
	}
	return nil
}
