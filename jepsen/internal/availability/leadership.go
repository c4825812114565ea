package availability

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"
)

// What a node logs when its leader changes.
const (
	electedMessage  = "leader elected"
	noLeaderMessage = "no leader; waiting for an election"
)

// leadership is what became of it during a fault.
type leadership struct {
	elections []time.Duration // when each was won, also by the same node again; in order
	lost      bool            // the first leader stepped down, with or without a successor
}

type logLine struct {
	Time time.Time
	Msg  string
	Term uint64
}

// readLeadership takes it from the nodes' logs, since a sick node may not answer, and polling would miss short terms.
func readLeadership(logs map[string]string, leader string, start time.Time) (l leadership, _ error) {
	won := map[uint64]time.Duration{} // by term
	for node, file := range logs {
		lines, err := leaderLines(file)
		if err != nil {
			return l, err
		}
		for _, line := range lines {
			at := line.Time.Sub(start)
			if node == leader && !outside(at) {
				l.lost = true
			}
			first, known := won[line.Term]
			if earliest := !known || at < first; earliest && line.Msg == electedMessage {
				won[line.Term] = at
			}
		}
	}
	if len(won) == 0 {
		return l, fmt.Errorf("no node has ever logged %q", electedMessage)
	}
	l.elections = slices.DeleteFunc(slices.Sorted(maps.Values(won)), outside)
	return l, nil
}

func outside(at time.Duration) bool { return at < 0 || at > Length }

func leaderLines(file string) (lines []logLine, _ error) {
	log, err := os.ReadFile(file)
	for text := range bytes.Lines(log) {
		var line logLine
		if json.Unmarshal(text, &line) != nil {
			continue // a node that exits prints plain text
		}
		if line.Msg == electedMessage || line.Msg == noLeaderMessage {
			lines = append(lines, line)
		}
	}
	return lines, err
}
