package witness_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auditing/witness"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// stage is a cluster with witnesses, of which two must sign.
type stage struct {
	*testcluster.Cluster
	t         *testing.T
	key       string // the log's
	witnesses audit.Witnesses
	w         [3]*testcluster.Witness
	carrier   *client.Client
	auditor   *client.Client
}

func start(t *testing.T, nodes int) *stage {
	t.Helper()
	s := &stage{Cluster: testcluster.Start(t, nodes), t: t}
	s.carrier, s.auditor = s.Client("/hexr/witness/w"), s.Client("/hexr/auditor/ben")
	s.key = s.checkpoint(s.auditor, nil).GetKey()
	policy := ""
	for i := range s.w {
		s.w[i] = testcluster.NewWitness(t, fmt.Sprint("w", i), s.key)
		policy += s.w[i].Line
	}
	s.name(policy + "group two 2 w0 w1 w2\nquorum two\n")
	return s
}

// name sets the cluster's witnesses.
func (s *stage) name(policy string) {
	s.t.Helper()
	_, err := s.Operator.SetSetting(s.t.Context(), "audit_witnesses", policy)
	if err == nil {
		s.witnesses, err = audit.ParseWitnesses(policy)
	}
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *stage) checkpoint(c *client.Client, prove *uint64) *hexrv1.CheckpointResponse {
	s.t.Helper()
	resp, err := c.AuditCheckpoint(s.t.Context(), &hexrv1.CheckpointRequest{Prove: prove})
	if err != nil {
		s.t.Fatal(err)
	}
	return resp
}

func (s *stage) sign() (audit.Checkpoint, error) {
	return witness.Sign(s.t.Context(), s.carrier, slog.New(slog.DiscardHandler))
}

// signs asks the witnesses, and fails the test unless the nodes then have what those signed.
func (s *stage) signs() audit.Checkpoint {
	s.t.Helper()
	made, err := s.sign()
	if err != nil {
		s.t.Fatal(err)
	}
	kept := []byte(s.checkpoint(s.auditor, nil).GetWitnessed())
	if got, err := audit.OpenCheckpoint(kept, s.key); err != nil || got != made || s.witnesses.Check(kept) != nil {
		s.t.Fatalf("the nodes have a checkpoint of %d rows, not of %d: %v, %v", got.Size, made.Size, err, s.witnesses.Check(kept))
	}
	return made
}

// TestWitnessesSign: witnesses sign the audit as it grows, also after some were away, after an answer was lost, and under
// another leader. A row that they have signed is proved by their signatures.
func TestWitnessesSign(t *testing.T) {
	t.Parallel()
	s := start(t, 3)
	s.signs()
	s.w[0].Set(testcluster.WitnessDown)
	behind := s.w[0].Seen()
	s.signs()

	s.w[1].Set(testcluster.WitnessUnheard)
	if _, err := s.sign(); !errors.Is(err, witness.ErrTooFew) {
		t.Errorf("one of two signatures came: %v", err)
	}
	s.w[0].Set(testcluster.WitnessWorks)
	s.w[1].Set(testcluster.WitnessWorks)
	s.Stop(s.Leader())
	made := s.signs()
	if s.w[0].Seen() != made || s.w[1].Seen() != made || behind.Size == 0 {
		t.Error("a witness that was behind did not sign")
	}

	for _, index := range []uint64{0, made.Size - 1, made.Size} {
		resp := s.checkpoint(s.auditor, &index)
		text, err := audit.Proof{Row: resp.GetRow(), Hashes: resp.GetProof(), Checkpoint: []byte(resp.GetCheckpoint())}.Marshal()
		if err != nil {
			t.Fatal(err)
		}
		if _, _, err := audit.VerifyProof(text, s.key, audit.Witnesses{}); err != nil {
			t.Errorf("row %d: %v", index, err)
		}
		if _, _, err := audit.VerifyProof(text, s.key, s.witnesses); (err == nil) != (index < made.Size) {
			t.Errorf("witnesses have signed %d rows, and of row %d the proof says: %v", made.Size, index, err)
		}
	}
}

// TestOtherHistory: a witness that has seen another history does not sign, and the error says why.
func TestOtherHistory(t *testing.T) {
	t.Parallel()
	s := start(t, 1)
	s.signs()
	seen := s.w[2].Seen()
	seen.Root[0] ^= 1
	s.w[2].See(seen)
	var log testcluster.Buffer
	if _, err := witness.Sign(t.Context(), s.carrier, slog.New(slog.NewTextHandler(&log, nil))); err != nil {
		t.Fatal(err) // the two others sign
	}
	if !strings.Contains(log.String(), "witness.example/w2") || !strings.Contains(log.String(), "rewritten") {
		t.Errorf("it logs %s", &log)
	}
}

// TestNodesRefuse what is not signed by the witnesses, what is older than what they have, and what is of another log.
func TestNodesRefuse(t *testing.T) {
	t.Parallel()
	s := start(t, 1)
	s.signs()
	older := s.checkpoint(s.auditor, nil).GetWitnessed()
	s.signs()
	newer := s.checkpoint(s.auditor, nil)
	forged := []byte(newer.GetWitnessed())
	if at := len(forged) - 8; forged[at] == 'A' { // another letter of the signature's base64
		forged[at] = 'B'
	} else {
		forged[at] = 'A'
	}
	other := start(t, 1)
	other.signs()
	for what, refused := range map[string]struct{ checkpoint, reason string }{
		"an older one":               {older, "a newer witnessed checkpoint"},
		"one that no witness signed": {newer.GetCheckpoint(), "too few of the witnesses"},
		"a forged signature":         {string(forged), "witness.example/"},
		"another log":                {other.checkpoint(other.auditor, nil).GetWitnessed(), "no signature from the log"},
		"no checkpoint":              {"hello", "not signed"},
	} {
		if err := s.carrier.AuditWitnessed(t.Context(), []byte(refused.checkpoint)); err == nil || !strings.Contains(err.Error(), refused.reason) {
			t.Errorf("%s: %v", what, err)
		}
	}
	if kept := s.checkpoint(s.auditor, nil).GetWitnessed(); kept != newer.GetWitnessed() {
		t.Error("the nodes have another checkpoint than before")
	}
	if m := s.Metrics("n1"); !strings.Contains(m, "hexrd_last_witnessed_seconds 1.") { // some 1.7e+09
		t.Error("no metric tells when witnesses signed")
	}
	s.name("")
	if !strings.Contains(s.Metrics("n1"), "hexrd_last_witnessed_seconds NaN") {
		t.Error("the metric still asks for witnesses")
	}
	if _, err := s.sign(); err == nil || !strings.Contains(err.Error(), "hexrd settings set audit_witnesses") {
		t.Errorf("without witnesses: %v", err)
	}
}

// TestWitnessClass: who takes checkpoints to witnesses sees no row, and nobody else gives the nodes signatures.
func TestWitnessClass(t *testing.T) {
	t.Parallel()
	s := start(t, 1)
	row := uint64(0)
	s.signs()
	signed := []byte(s.checkpoint(s.auditor, nil).GetWitnessed())
	for what, do := range map[string]func(context.Context) error{
		"a row with its proof": func(ctx context.Context) error {
			_, err := s.carrier.AuditCheckpoint(ctx, &hexrv1.CheckpointRequest{Prove: &row})
			return err
		},
		"a query": func(ctx context.Context) error {
			_, err := s.carrier.AuditPage(ctx, &hexrv1.QueryRequest{})
			return err
		},
		"all rows": func(ctx context.Context) error {
			return s.carrier.AuditVerify(ctx, &hexrv1.VerifyRequest{}, func(*hexrv1.VerifyHeader) error { return nil }, func([]byte) error { return nil })
		},
		"what is archived": func(ctx context.Context) error { return s.carrier.AuditArchived(ctx, signed) },
		"a secret": func(ctx context.Context) error {
			_, err := s.carrier.Get(ctx, "k")
			return err
		},
		"a setting": func(ctx context.Context) error {
			_, err := s.carrier.SetSetting(ctx, "audit_witnesses", "")
			return err
		},
		"signatures from an auditor":  func(ctx context.Context) error { return s.auditor.AuditWitnessed(ctx, signed) },
		"signatures from an operator": func(ctx context.Context) error { return s.Operator.AuditWitnessed(ctx, signed) },
	} {
		if err := do(t.Context()); !errors.Is(err, client.ErrDenied) {
			t.Errorf("%s: %v", what, err)
		}
	}
}

// TestNewWitness: a new witness needs no proof from what others signed before. The nodes may have removed those rows.
func TestNewWitness(t *testing.T) {
	t.Parallel()
	s := start(t, 1)
	calls := regexp.MustCompile(hexrv1.Audit_Consistency_FullMethodName + `"} [1-9]`)
	proved := func() bool { return calls.MatchString(s.Metrics("n1")) }
	s.signs()
	s.name(testcluster.NewWitness(t, "next", s.key).Line + "quorum next\n")
	if s.signs(); proved() {
		t.Error("the nodes had to prove something for its first signature")
	}
	if s.signs(); !proved() {
		t.Error("the nodes proved nothing for its second signature")
	}
}
