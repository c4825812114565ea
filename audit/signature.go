package audit

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/mod/sumdb/note"
)

// A checkpoint is a signed note. First more than half of the members sign it, each with its own key under
// ORIGIN/NODE. Only then does a node add the log's signature, under the origin itself. Whoever has the log's
// public key needs no other.

// LogKey is the log's public key as tools for signed notes take it: NAME+HASH+KEY.
func LogKey(cluster [16]byte, key ed25519.PublicKey) (string, error) {
	return note.NewEd25519VerifierKey(Checkpoint{Cluster: cluster}.Origin(), key)
}

// OpenCheckpoint reads a checkpoint that the log signed. key is LogKey's; ErrCheckpoint if another log
// signed, or nobody.
func OpenCheckpoint(signed []byte, key string) (Checkpoint, error) {
	v, err := note.NewVerifier(key)
	if err != nil {
		return Checkpoint{}, fmt.Errorf("%w: %q is not a log's public key: `hexrd audit key` prints it", ErrCheckpoint, key)
	}
	c, _, err := open(signed, "the log with this key", v)
	if err == nil && c.Origin() != v.Name() {
		err = fmt.Errorf("%w: the key belongs to another log", ErrCheckpoint)
	}
	return c, err
}

// open returns the note with the signatures of these keys, and fails if there is none. who names their owner in errors.
func open(signed []byte, who string, keys ...note.Verifier) (Checkpoint, *note.Note, error) {
	c, err := ReadCheckpoint(signed)
	if err != nil {
		return Checkpoint{}, nil, err
	}
	n, err := note.Open(signed, note.VerifierList(keys...))
	var unknown *note.UnverifiedNoteError
	var forged *note.InvalidSignatureError
	switch {
	case errors.As(err, &unknown):
		return Checkpoint{}, nil, fmt.Errorf("%w: it has no signature from %s", ErrCheckpoint, who)
	case errors.As(err, &forged):
		return Checkpoint{}, nil, fmt.Errorf("%w: a signature does not match its text: it was tampered with", ErrCheckpoint)
	case err != nil:
		return Checkpoint{}, nil, fmt.Errorf("%w: it is not a signed note", ErrCheckpoint)
	}
	return c, n, nil
}

// Sign returns the checkpoint as a note with a member's signature.
func (c Checkpoint) Sign(nodeID string, key ed25519.PrivateKey) ([]byte, error) {
	return c.sign(c.memberName(nodeID), key, nil)
}

func (c Checkpoint) memberName(nodeID string) string { return c.Origin() + "/" + nodeID }

func (c Checkpoint) sign(name string, key ed25519.PrivateKey, before []note.Signature) ([]byte, error) {
	v, err := verifier(name, key.Public().(ed25519.PublicKey))
	if err != nil {
		return nil, fmt.Errorf("sign checkpoint: %w", err)
	}
	return note.Sign(&note.Note{Text: c.Text(), Sigs: before}, signer{v, key})
}

// signer signs notes with a key that note.NewSigner would want as text.
type signer struct {
	note.Verifier
	key ed25519.PrivateKey
}

func (s signer) Sign(msg []byte) ([]byte, error) { return ed25519.Sign(s.key, msg), nil }

func verifier(name string, key ed25519.PublicKey) (note.Verifier, error) {
	text, err := note.NewEd25519VerifierKey(name, key)
	if err != nil {
		return nil, err
	}
	return note.NewVerifier(text)
}

func (c Checkpoint) memberKeys(keys map[string]ed25519.PublicKey) (out []note.Verifier, err error) {
	for node, key := range keys {
		v, err := verifier(c.memberName(node), key)
		if err != nil {
			return nil, fmt.Errorf("%w: key of a node: %w", ErrCheckpoint, err)
		}
		out = append(out, v)
	}
	return out, nil
}

// VerifyMembers reads a signed note and returns which members signed it, of those whose keys are given by node
// ID. ErrCheckpoint if not more than half of them did, or a signature in a member's name is not its own.
func VerifyMembers(signed []byte, keys map[string]ed25519.PublicKey) (c Checkpoint, signers []string, err error) {
	if c, err = ReadCheckpoint(signed); err != nil {
		return c, nil, err
	}
	verifiers, err := c.memberKeys(keys)
	if err != nil {
		return Checkpoint{}, nil, err
	}
	_, n, err := open(signed, "a member", verifiers...)
	if err != nil {
		return Checkpoint{}, nil, err
	}
	signers, err = majority(n.Sigs, len(keys))
	return c, signers, err
}

// majority names who signed, if that is more than half of the members.
func majority(sigs []note.Signature, members int) (signers []string, err error) {
	for _, s := range sigs {
		signers = append(signers, s.Name[strings.LastIndexByte(s.Name, '/')+1:])
	}
	slices.Sort(signers)
	if need := members/2 + 1; len(signers) < need {
		return signers, fmt.Errorf("%w: it has %d of the %d required member signatures", ErrCheckpoint, len(signers), need)
	}
	return signers, nil
}

// Publish adds the log's signature to those of the members, whose notes and keys are given. It returns who
// signed; ErrCheckpoint if not more than half did. A note of another checkpoint, or that its node did not
// sign, does not count.
func (c Checkpoint) Publish(notes [][]byte, keys map[string]ed25519.PublicKey, log ed25519.PrivateKey) (signed []byte, signers []string, err error) {
	verifiers, err := c.memberKeys(keys)
	if err != nil {
		return nil, nil, err
	}
	var sigs []note.Signature
	for _, signed := range notes {
		if got, n, err := open(signed, "a member", verifiers...); err == nil && got == c {
			sigs = append(sigs, n.Sigs...)
		}
	}
	slices.SortFunc(sigs, func(a, b note.Signature) int { return strings.Compare(a.Name, b.Name) })
	sigs = slices.CompactFunc(sigs, func(a, b note.Signature) bool { return a.Name == b.Name })
	if signers, err = majority(sigs, len(keys)); err != nil {
		return nil, signers, err
	}
	signed, err = c.sign(c.Origin(), log, sigs)
	return signed, signers, err
}
