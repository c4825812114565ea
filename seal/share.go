package seal

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/cloudflare/circl/group"
	"github.com/cloudflare/circl/secretsharing"
)

// shareField supplies the scalars that shares are made of. Shamir's scheme uses none of the curve's points, so a quantum computer does not weaken it.
var shareField = group.Ristretto255 //nolint:staticcheck // deprecated only for its points

const (
	sharePrefix = "hexrd-recovery-share-v1 "
	maxShares   = 100
	keyIDSize   = 8
	shareSum    = 4
	shareSize   = 2 + keyIDSize + 32 + shareSum
)

// Share is one part of a recovery key (Shamir's secret sharing over ristretto255). Fewer than
// the threshold tell nothing of the key.
//
//	threshold  number  of which key        value     sum
//	1 byte     1 byte  8 bytes of its      32 bytes  4 bytes of the SHA-256
//	                   public half                   of what is before
type Share [shareSize]byte

// String is the share as a line of text.
func (s Share) String() string { return sharePrefix + base64.RawURLEncoding.EncodeToString(s[:]) }

func (s Share) threshold() int       { return int(s[0]) }
func (s Share) number() byte         { return s[1] }
func (s Share) key() [keyIDSize]byte { return [keyIDSize]byte(s[2:]) }
func (s Share) value() []byte        { return s[2+keyIDSize : shareSize-shareSum] }
func (s Share) sum() (sum [4]byte)   { h := sha256.Sum256(s[:shareSize-shareSum]); return [4]byte(h[:]) }
func (s Share) isWhole() bool        { return s.sum() == [4]byte(s[shareSize-shareSum:]) }

// MentionsShare reports whether a text holds the beginning of a share, even a mistyped one, or a share without that beginning.
func MentionsShare(text string) bool {
	words := strings.FieldsFunc(text, func(r rune) bool { return unicode.IsSpace(r) || r == ',' || r == '=' })
	return strings.Contains(text, sharePrefix) || slices.ContainsFunc(words, func(word string) bool {
		_, err := ParseShares(sharePrefix + word)
		return err == nil
	})
}

// ParseShares finds the shares in a text: each is a line of its own, and other lines are
// ignored. Shares may also follow each other without a line break, as when cat joins files that lack one.
func ParseShares(text string) ([]Share, error) {
	var shares []Share
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#") // the comment above the next share
		encoded, ok := strings.CutPrefix(strings.TrimSpace(line), sharePrefix)
		if !ok {
			continue
		}
		for one := range strings.SplitSeq(encoded, sharePrefix) {
			b, err := base64.RawURLEncoding.Strict().DecodeString(strings.TrimSpace(one))
			if err != nil || len(b) != shareSize || !Share(b).isWhole() {
				return nil, fmt.Errorf("share number %d in the input is corrupt: check it for a missing or wrong character", len(shares)+1)
			}
			shares = append(shares, Share(b))
		}
	}
	if len(shares) == 0 {
		return nil, fmt.Errorf("no share found: a share is a line that starts with %q", strings.TrimSpace(sharePrefix))
	}
	return shares, nil
}

func split(secret group.Scalar, shares, threshold int, public RecoveryKey) ([]Share, error) {
	parts := secretsharing.New(rand.Reader, uint(threshold-1), secret).Share(uint(shares))
	out := make([]Share, len(parts))
	for i, part := range parts {
		value, err := part.Value.MarshalBinary()
		if err != nil {
			return nil, err
		}
		s := &out[i]
		s[0], s[1] = byte(threshold), byte(i+1)
		copy(s[2:], public[:keyIDSize])
		copy(s[2+keyIDSize:], value)
		sum := s.sum()
		copy(s[shareSize-shareSum:], sum[:])
	}
	return out, nil
}

// join returns the secret, and which key the shares say that it is.
func join(shares []Share) (group.Scalar, [keyIDSize]byte, error) {
	if len(shares) == 0 {
		return nil, [keyIDSize]byte{}, errors.New("no shares were given")
	}
	byNumber := map[byte]Share{}
	for _, s := range shares {
		if s.key() != shares[0].key() {
			return nil, [keyIDSize]byte{}, errors.New("the shares belong to different recovery keys: use shares from a single run of `hexrd recovery create`")
		}
		byNumber[s.number()] = s
	}
	if len(byNumber) < shares[0].threshold() {
		return nil, [keyIDSize]byte{}, fmt.Errorf("got %d distinct shares, but at least %d are needed", len(byNumber), shares[0].threshold())
	}
	var parts []secretsharing.Share
	for number, s := range byNumber {
		value := shareField.NewScalar()
		if err := value.UnmarshalBinary(s.value()); err != nil {
			return nil, [keyIDSize]byte{}, fmt.Errorf("share %d is damaged", number)
		}
		parts = append(parts, secretsharing.Share{ID: shareField.NewScalar().SetUint64(uint64(number)), Value: value})
	}
	secret, err := secretsharing.Recover(uint(shares[0].threshold()-1), parts)
	return secret, shares[0].key(), err
}
