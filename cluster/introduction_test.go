package cluster

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"testing"

	"github.com/hexrdev/hexrd/internal/refusal"
)

// TestIntroductionIsBoundToItsConnection: a node refuses an introduction that was made for
// another connection, or by the side that was dialled.
func TestIntroductionIsBoundToItsConnection(t *testing.T) {
	t.Parallel()
	l := listen(t, newTLS("node/n1", longLived), newMembers("n2"), Limits{})
	n2, own := newTLS("node/n2", longLived), introduced(testID)
	dial := func() *tls.Conn {
		conn, err := dialTLS(t, l, n2, protoRaft)
		if err != nil {
			t.Fatal(err)
		}
		return conn
	}
	first, second, third := dial(), dial(), dial()
	said, err := own.bytes(&Conn{Conn: first, dialled: true})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := second.Write(said); err != nil {
		t.Fatal(err)
	}
	gone(t, second, "an introduction of another connection")
	if _, err := first.Write(said); err != nil {
		t.Fatal(err)
	}
	told := make([]byte, introductionSize)
	if _, err := io.ReadFull(first, told); err != nil || bytes.Equal(told, said) {
		t.Fatalf("the same introduction on its own connection: %v", err)
	}
	asListener, err := own.bytes(&Conn{Conn: third})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := third.Write(asListener); err != nil {
		t.Fatal(err)
	}
	gone(t, third, "an introduction of the node that was dialled")
}

// TestEpochs: a node refuses those of other epochs, and tells who was left behind.
func TestEpochs(t *testing.T) {
	t.Parallel()
	own := Epoch{Cluster: testID, Number: 2, ID: [16]byte{2}}
	for theirs, want := range map[Epoch]error{
		own: nil,
		{Cluster: testID, Number: 1, ID: [16]byte{1}}: refusal.NewerEpoch,
		{Cluster: testID, Number: 2, ID: [16]byte{3}}: refusal.OtherEpoch,
		{Cluster: testID, Number: 3, ID: [16]byte{4}}: refusal.OtherEpoch,
		{Cluster: [16]byte{9}, Number: 2, ID: own.ID}: refusal.WrongCluster,
	} {
		if err := own.Check(theirs); !errors.Is(err, want) {
			t.Errorf("%v: %v", theirs, err)
		}
		if parsed, err := ParseEpoch(theirs.Bytes()); err != nil || parsed != theirs {
			t.Errorf("%v is read as %v, %v", theirs, parsed, err)
		}
	}
	if err := (Epoch{}).Check(own); !errors.Is(err, refusal.NoCluster) {
		t.Error(err)
	}
}
