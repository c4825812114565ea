package witness

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"golang.org/x/mod/sumdb/note"

	"github.com/hexrdev/hexrd/audit"
)

const (
	witnessTimeout = 10 * time.Second
	maxAnswer      = 64 << 10
)

// submission is a checkpoint that witnesses are to sign (C2SP tlog-witness).
type submission struct {
	checkpoint audit.Checkpoint
	signed     []byte
	prove      func(ctx context.Context, from, to uint64) ([][]byte, error)
}

// sawOther is the answer of a witness that has seen a tree of another size last.
type sawOther struct{ size uint64 }

func (s sawOther) Error() string { return fmt.Sprintf("the witness has seen %d rows", s.size) }

// ask returns the line with a witness's signature. It begins without a proof, as for a new witness. One that has
// signed before answers with the size that it saw, and gets the proof from there.
func (s submission) ask(ctx context.Context, url string, key note.Verifier) ([]byte, error) {
	line, err := s.submit(ctx, url, key, 0)
	var other sawOther
	if !errors.As(err, &other) {
		return line, err
	}
	if other.size > s.checkpoint.Size {
		return nil, fmt.Errorf("%w, but the log has %d: the cluster was restored from an older backup, or `hexrd audit witness` is running twice", err, s.checkpoint.Size)
	}
	return s.submit(ctx, url, key, other.size)
}

func (s submission) submit(ctx context.Context, url string, key note.Verifier, seen uint64) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, witnessTimeout)
	defer cancel()
	body := fmt.Appendf(nil, "old %d\n", seen)
	if seen > 0 {
		proof, err := s.prove(ctx, seen, s.checkpoint.Size)
		if err != nil {
			return nil, fmt.Errorf("prove that the audit log extends the %d rows that the witness has seen: %w", seen, err)
		}
		for _, hash := range proof {
			body = append(base64.StdEncoding.AppendEncode(body, hash), '\n')
		}
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(append(append(body, '\n'), s.signed...)))
	if err != nil {
		return nil, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	answer, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
	if err != nil {
		return nil, err
	}
	return s.read(resp, answer, key)
}

// read returns the line with the witness's signature, if that is what it answered.
func (s submission) read(resp *http.Response, answer []byte, key note.Verifier) ([]byte, error) {
	switch resp.StatusCode {
	case http.StatusOK:
		n, err := note.Open(append(bytes.Clone(s.signed), answer...), note.VerifierList(key))
		if err != nil {
			return nil, errors.New("the witness did not sign with its key from the `audit_witnesses` setting")
		}
		return fmt.Appendf(nil, "\u2014 %s %s\n", n.Sigs[0].Name, n.Sigs[0].Base64), nil
	case http.StatusConflict:
		size, err := strconv.ParseUint(strings.TrimSpace(string(answer)), 10, 64)
		if err != nil {
			return nil, errors.New("the witness did not report which tree it has seen")
		}
		return nil, sawOther{size}
	case http.StatusUnprocessableEntity:
		return nil, errors.New("the audit log does not extend what the witness has seen: the history was rewritten, or the cluster was restored from an older backup")
	}
	return nil, fmt.Errorf("the witness returned %s: check that it knows the log %s and its key (`hexrd audit key`)", resp.Status, s.checkpoint.Origin())
}
