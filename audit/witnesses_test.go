package audit

import (
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	tlognote "github.com/transparency-dev/formats/note"
	"golang.org/x/mod/sumdb/note"
)

// TestWitnesses: a checkpoint needs as many signatures as the policy says, and each witness counts once.
func TestWitnesses(t *testing.T) {
	t.Run("with URLs", func(t *testing.T) { testWitnesses(t, ParseWitnesses) })
	t.Run("offline with URLs", func(t *testing.T) { testWitnesses(t, ParseOfflineWitnesses) })
	t.Run("offline without URLs", func(t *testing.T) {
		testWitnesses(t, func(policy string) (Witnesses, error) {
			policy = strings.ReplaceAll(policy, "https://", "# ")
			if _, err := ParseWitnesses(policy); err == nil {
				t.Error("a cluster would accept witnesses that nobody can ask")
			}
			return ParseOfflineWitnesses(policy)
		})
	})
}

func testWitnesses(t *testing.T, parse func(string) (Witnesses, error)) {
	text, lines := Checkpoint{Size: 7}.Text(), ""
	var signers []note.Signer
	var keys []string
	for i := range 3 {
		private, public, err := note.GenerateKey(rand.Reader, fmt.Sprint("witness.example/w", i))
		if err != nil {
			t.Fatal(err)
		}
		signer, err := tlognote.NewSignerForCosignatureV1(private)
		if err != nil {
			t.Fatal(err)
		}
		signers, keys = append(signers, signer), append(keys, public)
		lines += fmt.Sprintf("witness w%d %s https://w%d.example/\n", i, public, i)
	}
	signed := func(by ...note.Signer) []byte {
		n, err := note.Sign(&note.Note{Text: text}, by...)
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	two, err := parse(lines + "group two 2 w0 w1 w2\nquorum two\n")
	if err != nil {
		t.Fatal(err)
	}
	if err := two.Check(signed(signers[0], signers[2])); err != nil {
		t.Errorf("two signed: %v", err)
	}
	if at := two.SignedAt(signed(signers[0], signers[2])); time.Since(at).Abs() > time.Minute {
		t.Errorf("they signed just now, and not at %v", at)
	}
	forged := strings.Replace(string(signed(signers...)), "\nAAAA", "\nAAAB", 1) // the root's first bytes
	for what, n := range map[string][]byte{
		"one signed": signed(signers[0]), "one signed twice": append(signed(signers[0]), signed(signers[0])[len(text)+1:]...),
		"they signed another root": []byte(forged), "nobody signed": nil,
	} {
		if err := two.Check(n); !errors.Is(err, ErrCheckpoint) {
			t.Errorf("%s: %v", what, err)
		}
	}
	for _, groups := range []string{"group two 2 w0 w0\n", "group a any w0\ngroup b any w0\ngroup two 2 a b\n"} {
		if _, err := parse(lines + groups + "quorum two\n"); err == nil {
			t.Errorf("one witness makes a quorum of two: %s", groups)
		}
	}
	same, err := parse(fmt.Sprintf("witness a %s https://a.example/\nwitness b %s https://b.example/\ngroup both all a b\nquorum both\n", keys[0], keys[0]))
	if err != nil {
		t.Fatal(err)
	}
	if err := same.Check(signed(signers[0])); !errors.Is(err, ErrCheckpoint) {
		t.Errorf("one witness counts twice: %v", err)
	}
}
