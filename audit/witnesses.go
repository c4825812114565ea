package audit

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	tlognote "github.com/transparency-dev/formats/note"
	"github.com/transparency-dev/formats/witness"
	"golang.org/x/mod/sumdb/note"
)

// Witnesses are third parties that cosign checkpoints (C2SP tlog-cosignature). A witness signs only if the tree extends the last one
// it saw. So not even the holder of the log's key can show different histories to different readers. The zero value requires no
// witness.
type Witnesses struct{ policy witness.Group }

// ParseWitnesses reads who the witnesses are, and how many of them must sign: a policy as Sigsum's, Tessera's and
// torchwood's tools take it. Every witness needs a URL.
func ParseWitnesses(policy string) (Witnesses, error) {
	if policy == "" {
		return Witnesses{}, nil
	}
	p, err := witness.ParsePolicy([]byte(policy))
	if err != nil {
		return Witnesses{}, err
	}
	if p.Satisfied(nil) {
		return Witnesses{}, errors.New("its quorum asks for no witness")
	}
	seen := map[string]bool{}
	for line := range strings.Lines(policy) {
		line, _, _ = strings.Cut(line, "#")
		f := strings.Fields(line) // group NAME THRESHOLD MEMBER...
		for i := 3; i < len(f) && f[0] == "group"; i++ {
			if seen[f[i]] { // the library would count its signature twice
				return Witnesses{}, fmt.Errorf("%s is a member twice: name it once, in one group", f[i])
			}
			seen[f[i]] = true
		}
	}
	return Witnesses{p}, nil
}

// ParseOfflineWitnesses is ParseWitnesses for a verifier, which contacts no witness. URLs are optional (C2SP tlog-policy) and
// ignored, so Keys has placeholders for them.
func ParseOfflineWitnesses(policy string) (Witnesses, error) {
	lines := strings.Split(policy, "\n")
	for i, line := range lines {
		line, _, _ = strings.Cut(line, "#")
		if f := strings.Fields(line); (len(f) == 3 || len(f) == 4) && f[0] == "witness" { // witness NAME KEY [URL]
			lines[i] = fmt.Sprintf("witness %s %s line-%d", f[1], f[2], i+1) // the library tells witnesses apart by URL
		}
	}
	return ParseWitnesses(strings.Join(lines, "\n"))
}

// Keys are the witnesses' keys, by the URL that takes checkpoints.
func (w Witnesses) Keys() map[string]note.Verifier { return w.policy.Endpoints() }

// open verifies the signatures that these witnesses have put on a checkpoint.
func (w Witnesses) open(signed []byte) (*note.Note, error) {
	return note.Open(signed, note.VerifierList(slices.Collect(maps.Values(w.Keys()))...))
}

// Check returns ErrCheckpoint unless as many of the witnesses have signed a checkpoint as must, and none of their
// signatures is wrong.
func (w Witnesses) Check(signed []byte) error {
	_, err := w.open(signed)
	var forged *note.InvalidSignatureError
	var unknown *note.UnverifiedNoteError
	switch {
	case errors.As(err, &forged):
		return fmt.Errorf("%w: the signature of the witness %s is wrong", ErrCheckpoint, forged.Name)
	case !w.policy.Satisfied(signed):
		return fmt.Errorf("%w: too few of the witnesses signed it", ErrCheckpoint)
	case err != nil && !errors.As(err, &unknown): // two of them have one key, and it would count twice
		return fmt.Errorf("%w: %w", ErrCheckpoint, err)
	}
	return nil
}

// SignedAt returns when the first of the witnesses signed a checkpoint, by its own clock; zero: none did.
func (w Witnesses) SignedAt(signed []byte) (first time.Time) {
	n, err := w.open(signed)
	if err != nil {
		return first
	}
	for _, s := range n.Sigs {
		if at, err := tlognote.CoSigV1Timestamp(s); err == nil && (first.IsZero() || at.Before(first)) {
			first = at
		}
	}
	return first
}
