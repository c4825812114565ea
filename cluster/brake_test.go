package cluster

import (
	"context"
	"io"
	"net"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"
)

func always() bool { return true }

// TestReadsOfASheddingNode: only a connection that has nothing more to read pauses, so large requests keep their speed.
func TestReadsOfASheddingNode(t *testing.T) {
	for name, c := range map[string]struct {
		load      Load
		trickling bool
		want      time.Duration
	}{
		"small calls":          {Load{ShortOfCPU: always, Sheds: always}, true, 3 * sheddingReadEvery},
		"a large request":      {Load{ShortOfCPU: always, Sheds: always}, false, 0},
		"a slow disk":          {Load{ShortOfCPU: never, Sheds: always}, true, 0},
		"a node that keeps up": {Load{ShortOfCPU: always, Sheds: never}, true, 0},
		"no load is known":     {Load{}, true, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			var from io.Reader = strings.NewReader("12345678")
			if c.trickling {
				from = iotest.OneByteReader(from)
			}
			b, began := connBrake{brake: &brake{load: c.load}}, time.Now()
			for range 4 {
				if _, err := b.read(from, make([]byte, 2)); err != nil {
					t.Fatal(err)
				}
			}
			if took := time.Since(began); took != c.want {
				t.Errorf("%s: four reads took %s, want %s", name, took, c.want)
			}
		})
	}
}

// TestCallersTakeTurnsWithoutCPU: while one caller has the turn, another's data waits.
func TestCallersTakeTurnsWithoutCPU(t *testing.T) {
	asked := make(chan struct{})
	shared := &brake{load: Load{ShortOfCPU: func() bool { close(asked); return true }}}
	shared.turn.Lock()
	hadTurn := false
	go func() {
		<-asked
		hadTurn = true
		shared.turn.Unlock()
	}()
	if _, err := (&connBrake{brake: shared}).read(strings.NewReader("1"), make([]byte, 1)); err != nil || !hadTurn {
		t.Errorf("the read returned before its turn: %v", err)
	}
}

// TestHandshakesWithoutCPU: callers get a fifth of the time, and other nodes don't wait for them.
func TestHandshakesWithoutCPU(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := turnsOf(Limits{})
		h.load.ShortOfCPU = always
		ctx, finish := context.WithCancel(t.Context())
		conn, other := net.Pipe()
		defer conn.Close()
		defer other.Close()
		if err := h.admit(ctx, conn, protoHTTP); err != nil {
			t.Fatal(err)
		}
		if h.takeTurn("10.0.0.2", protoHTTP) {
			t.Error("a second caller got a turn beside the first")
		}
		time.Sleep(20 * time.Millisecond)
		finish()
		time.Sleep(79 * time.Millisecond)
		if h.takeTurn("10.0.0.2", protoGRPC) {
			t.Error("a caller got a turn during the rest")
		}
		if !h.takeTurn("10.0.0.3", protoRaft) || !h.takeTurn("10.0.0.3", protoNode) {
			t.Error("a node got no turn during the rest")
		}
		time.Sleep(time.Millisecond)
		if !h.takeTurn("10.0.0.2", protoGRPC) {
			t.Error("a caller got no turn after the rest")
		}
	})
}
