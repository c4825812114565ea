package audit

import (
	"bytes"
	"crypto/ed25519"
	"errors"
	"slices"
	"testing"
)

func TestCheckpoints(t *testing.T) {
	c := Checkpoint{Cluster: [16]byte{1}, Size: 7, Root: [32]byte{2}}
	back, err := ParseCheckpoint(c.Text())
	if err != nil || back != c {
		t.Fatal(err)
	}
	for _, bad := range []string{"", "x", c.Text() + "\n", "hexrd/00\n7\nAA==\n", c.Text() + "an extension\n", " " + c.Text()} {
		if _, err := ParseCheckpoint(bad); !errors.Is(err, ErrCheckpoint) {
			t.Errorf("%q is accepted", bad)
		}
	}
}

// members makes keys of nodes, by their IDs.
func members(t *testing.T, ids ...string) (public map[string]ed25519.PublicKey, private map[string]ed25519.PrivateKey) {
	t.Helper()
	public, private = map[string]ed25519.PublicKey{}, map[string]ed25519.PrivateKey{}
	for _, id := range ids {
		var err error
		if public[id], private[id], err = ed25519.GenerateKey(nil); err != nil {
			t.Fatal(err)
		}
	}
	return public, private
}

// TestSignatures: the log signs once a majority has, and whoever has its key needs no other.
func TestSignatures(t *testing.T) {
	c := Checkpoint{Cluster: [16]byte{1}, Size: 7, Root: [32]byte{2}}
	public, private := members(t, "n1", "n2", "n3", "log", "stranger")
	log, key := private["log"], logKey(t, c.Cluster, public["log"])
	nodes := map[string]ed25519.PublicKey{"n1": public["n1"], "n2": public["n2"], "n3": public["n3"]}
	sign := func(c Checkpoint, id string, key ed25519.PrivateKey) []byte {
		signed, err := c.Sign(id, key)
		if err != nil {
			t.Fatal(err)
		}
		return signed
	}
	n1, n2 := sign(c, "n1", private["n1"]), sign(c, "n2", private["n2"])
	signed, signers, err := c.Publish([][]byte{n2, n1}, nodes, log)
	if err != nil || !slices.Equal(signers, []string{"n1", "n2"}) {
		t.Fatal(signers, err)
	}
	if got, err := OpenCheckpoint(signed, key); err != nil || got != c {
		t.Error(got, err)
	}
	if got, signers, err := VerifyMembers(signed, nodes); err != nil || got != c || len(signers) != 2 {
		t.Error(got, signers, err)
	}
	other := c
	other.Size++
	for name, notes := range map[string][][]byte{
		"one node":               {n1},
		"one node, twice":        {n1, n1},
		"one of a stranger":      {n1, sign(c, "n2", private["stranger"])},
		"one of another tree":    {n1, sign(other, "n2", private["n2"])},
		"one of nobody's":        {n1, []byte(c.Text())},
		"one of the log's alone": {n1, sign(c, "log", log)},
	} {
		if _, _, err := c.Publish(notes, nodes, log); !errors.Is(err, ErrCheckpoint) {
			t.Errorf("%s: the log signs", name)
		}
	}
	if _, err := OpenCheckpoint(n1, key); !errors.Is(err, ErrCheckpoint) {
		t.Error("a node's signature passes for the log's")
	}
	if _, err := OpenCheckpoint(signed, logKey(t, [16]byte{9}, public["log"])); !errors.Is(err, ErrCheckpoint) {
		t.Error("another log's checkpoint verifies")
	}
	altered := bytes.Replace(signed, []byte("\n7\n"), []byte("\n8\n"), 1)
	if _, err := OpenCheckpoint(altered, key); !errors.Is(err, ErrCheckpoint) {
		t.Error("an altered checkpoint verifies")
	}
	if _, _, err := VerifyMembers(altered, nodes); !errors.Is(err, ErrCheckpoint) {
		t.Error("an altered checkpoint has its members' signatures")
	}
}

func logKey(t *testing.T, cluster [16]byte, public ed25519.PublicKey) string {
	t.Helper()
	key, err := LogKey(cluster, public)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func FuzzParseCheckpoint(f *testing.F) {
	f.Add(Checkpoint{}.Text())
	f.Fuzz(func(t *testing.T, s string) {
		if c, err := ParseCheckpoint(s); err == nil && c.Text() != s {
			t.Fatal("a checkpoint that is not canonical is accepted")
		}
	})
}
