package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/internal/export"
)

// The audit file is JSON Lines: an auditHeader, then one auditRow for each row. A line has every field of its row, so that
// the row's hash can be recomputed from what a reader sees.

type auditHeader struct {
	Cluster hexBytes      `json:"cluster_id"`
	Rows    uint64        `json:"rows"`
	Root    hexBytes      `json:"root"`
	Members []auditMember `json:"members"`
}

type auditMember struct {
	Node       string   `json:"node"`
	Key        hexBytes `json:"audit_key"`
	JoinedRow  uint64   `json:"joined_row"`
	RemovedRow *uint64  `json:"removed_row,omitempty"`
}

type auditRow struct {
	Index       uint64    `json:"index"`
	Time        time.Time `json:"time"`
	Node        string    `json:"node"`
	Caller      string    `json:"caller"`
	SVID        string    `json:"svid"`
	TokenDigest hexBytes  `json:"token_digest"`
	Operation   string    `json:"operation"`
	Path        string    `json:"path"`
	Scope       string    `json:"scope"`
	Outcome     string    `json:"outcome"`
	Version     uint64    `json:"version"`
	Peer        string    `json:"peer"`
	RequestID   hexBytes  `json:"request_id"`
	TraceID     hexBytes  `json:"trace_id"`
	Detail      string    `json:"detail"`
	Salt        hexBytes  `json:"salt"`
}

type hexBytes []byte

func (b hexBytes) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, b), nil }

func (b *hexBytes) UnmarshalText(text []byte) (err error) {
	*b, err = hex.AppendDecode(nil, text)
	return err
}

func newAuditHeader(c export.Cluster, members []*fsmpb.Member) auditHeader {
	h := auditHeader{Cluster: c.ID[:], Rows: c.AuditRows, Root: c.AuditRoot[:]}
	for _, m := range members {
		member := auditMember{Node: m.GetId(), Key: m.GetAuditKey(), JoinedRow: m.GetJoinedRow()}
		if m.GetRemoved() {
			member.RemovedRow = &m.RemovedRow
		}
		h.Members = append(h.Members, member)
	}
	return h
}

// formatRow turns an encoded row into its line.
func formatRow(encoded []byte) ([]byte, error) {
	r, err := audit.DecodeRow(encoded)
	if err != nil {
		return nil, err
	}
	return json.Marshal(auditRow{
		Index: r.Index, Time: time.Unix(0, r.Time).UTC(), Node: r.Node, Caller: r.Caller, SVID: r.SVID.String(), TokenDigest: r.TokenDigest,
		Operation: r.Operation.String(), Path: r.Path, Scope: r.Scope, Outcome: r.Outcome.String(), Version: r.Version, Peer: r.Peer,
		RequestID: r.RequestID[:], TraceID: r.TraceID[:], Detail: r.Detail, Salt: r.Salt[:],
	})
}

// parseRow is the inverse of formatRow. It accepts no other spelling of a line, which other JSON parsers might read differently.
func parseRow(line []byte) ([]byte, error) {
	var in auditRow
	if err := json.Unmarshal(line, &in); err != nil {
		return nil, err
	}
	operation, err1 := audit.ParseOperation(in.Operation)
	outcome, err2 := audit.ParseOutcome(in.Outcome)
	r := audit.Row{
		Index: in.Index, Time: in.Time.UnixNano(), Node: in.Node, Caller: in.Caller, TokenDigest: in.TokenDigest,
		Operation: operation, Path: in.Path, Scope: in.Scope, Outcome: outcome, Version: in.Version, Peer: in.Peer, Detail: in.Detail,
	}
	for n := range 256 {
		if kind := audit.SVIDKind(n); kind.Valid() && kind.String() == in.SVID {
			r.SVID = kind
			break
		}
	}
	copy(r.RequestID[:], in.RequestID)
	copy(r.TraceID[:], in.TraceID)
	copy(r.Salt[:], in.Salt)
	encoded, err3 := audit.AppendRow(nil, &r)
	if err := errors.Join(err1, err2, err3); err != nil {
		return nil, err
	}
	if again, err := formatRow(encoded); err != nil || !bytes.Equal(again, line) {
		return nil, errors.New("the line was altered")
	}
	return encoded, nil
}

// checkReplaceable refuses an existing file, unless an earlier attempt wrote it for the same audit.
func checkReplaceable(file string, h auditHeader) error {
	if _, err := os.Lstat(file); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if old, err := verifyFile(file, nil); err != nil || !bytes.Equal(old.Root, h.Root) {
		return fmt.Errorf("%s exists and holds something else: choose another --audit-file", file)
	}
	return nil
}

// writeAuditFile writes the file with mode 0600. It gets its name only once it is durable and verifies.
func writeAuditFile(ctx context.Context, file string, h auditHeader, store *fsm.Store) error {
	part := file + ".part"
	_ = os.Remove(part) // from an attempt that was killed
	f, err := os.OpenFile(part, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("write the audit file: %w", err)
	}
	defer func() { _ = os.Remove(part) }()
	out := bufio.NewWriter(f)
	if err := errors.Join(writeRows(ctx, out, h, store), out.Flush(), f.Sync(), f.Close()); err != nil {
		return fmt.Errorf("write the audit file: %w", err)
	}
	if _, err := verifyFile(part, nil); err != nil {
		return fmt.Errorf("verify the audit file: %w", err)
	}
	if err := os.Rename(part, file); err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(file))
}

func writeRows(ctx context.Context, out *bufio.Writer, h auditHeader, store *fsm.Store) error {
	const page = 1000
	if err := json.NewEncoder(out).Encode(h); err != nil {
		return err
	}
	for next := uint64(0); next < h.Rows; {
		rows, err := store.Rows(ctx, next, page)
		if err != nil {
			return err
		}
		if len(rows) == 0 {
			return fmt.Errorf("the store has only %d of %d audit rows", next, h.Rows)
		}
		for _, row := range rows {
			line, err := formatRow(row)
			if err == nil {
				_, err = out.Write(append(line, '\n'))
			}
			if err != nil {
				return err
			}
		}
		next += uint64(len(rows))
	}
	return nil
}
