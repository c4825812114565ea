package main

import (
	"bufio"
	"bytes"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/audit"
)

const maxLine = 1 << 20

func newVerifyCommand() *cobra.Command {
	var checkpointFile string
	cmd := &cobra.Command{
		Use: "verify AUDIT-FILE", Short: "Recompute the old audit tree, and compare it with a checkpoint", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			var kept *checkpoint
			if cmd.Flags().Changed("checkpoint") {
				var err error
				if kept, err = readCheckpoint(checkpointFile); err != nil {
					return err
				}
			}
			h, err := verifyFile(args[0], kept)
			if err != nil {
				return fmt.Errorf("%s: %w", args[0], err)
			}
			if kept != nil {
				fmt.Printf("the first %d rows match the checkpoint, signed by %s\n", kept.Size, strings.Join(kept.signers, ", "))
			}
			_, err = fmt.Printf("verified %d rows of cluster %x; root %x\n", h.Rows, h.Cluster, h.Root)
			return err
		},
	}
	cmd.Flags().StringVar(&checkpointFile, "checkpoint", "", "file with the output of the old cluster's 'hexrd audit checkpoint'")
	return cmd
}

// checkpoint is one that an auditor kept.
type checkpoint struct {
	audit.Checkpoint
	note    []byte
	signers []string // set by checkSignatures
}

func readCheckpoint(file string) (*checkpoint, error) {
	note, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	c, err := audit.ReadCheckpoint(note)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return &checkpoint{Checkpoint: c, note: note}, nil
}

// checkSignatures requires those of a majority of the members at the checkpoint's time.
func (c *checkpoint) checkSignatures(h auditHeader) (err error) {
	if !bytes.Equal(c.Cluster[:], h.Cluster) {
		return errors.New("the checkpoint belongs to another cluster")
	}
	keys := map[string]ed25519.PublicKey{}
	for _, m := range h.Members {
		if m.JoinedRow < c.Size && (m.RemovedRow == nil || *m.RemovedRow >= c.Size) {
			keys[m.Node] = ed25519.PublicKey(m.Key)
		}
	}
	_, c.signers, err = audit.VerifyCheckpoint(c.note, keys, len(keys)/2+1)
	return err
}

// verifyFile recomputes the tree from an audit file's rows, and compares it with the header and with kept, which may be nil.
func verifyFile(file string, kept *checkpoint) (h auditHeader, err error) {
	f, err := os.Open(file)
	if err != nil {
		return h, err
	}
	defer func() { _ = f.Close() }()
	lines := bufio.NewScanner(f)
	lines.Buffer(nil, maxLine)
	if !lines.Scan() || json.Unmarshal(lines.Bytes(), &h) != nil || len(h.Root) != 32 {
		return h, errors.Join(errors.New("not an audit file of `hexrd convert`"), lines.Err())
	}
	v := audit.NewVerifier()
	v.Expect("the first line", h.Rows, [32]byte(h.Root))
	if kept != nil {
		if err := kept.checkSignatures(h); err != nil {
			return h, err
		}
		v.Expect("the checkpoint", kept.Size, kept.Root)
	}
	for lines.Scan() {
		row, err := parseRow(lines.Bytes())
		if err == nil {
			err = v.Add(row)
		}
		if err != nil {
			return h, fmt.Errorf("row %d: %w", v.Rows, err)
		}
	}
	if err := lines.Err(); err != nil {
		return h, err
	}
	if v.Rows != h.Rows {
		return h, fmt.Errorf("it has %d rows, but its first line says %d", v.Rows, h.Rows)
	}
	_, err = v.Finish()
	return h, err
}
