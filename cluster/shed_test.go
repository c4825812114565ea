package cluster

import (
	"crypto/tls"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// withCallers returns a listener without a port, which holds that many connections of callers, and one of a node.
func withCallers(t *testing.T, callers int) (*Listener, []*Conn) {
	t.Helper()
	limits := Limits{Connections: 10_000}.withDefaults()
	l := &Listener{turns: turnsOf(limits), conns: &connections{room: newRoom(limits, nil), open: map[*Conn]struct{}{}}}
	var conns []*Conn
	for _, peer := range append(slices.Repeat([]Peer{{ID: "agent/a"}}, callers), Peer{ID: "node/n2", Node: "n2"}) {
		pipe, _ := net.Pipe()
		c := &Conn{Conn: tls.Server(pipe, nil), peer: peer}
		l.conns.insert(c, 0)
		conns = append(conns, c)
	}
	return l, conns
}

func TestFewCallersAreNotShed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _ := withCallers(t, fewConnections)
		began := time.Now()
		if l.Shed(t.Context(), time.Minute); time.Since(began) > 0 || l.Usage(PoolTenants).Open != fewConnections {
			t.Errorf("after %s: %+v", time.Since(began), l.Usage(PoolTenants))
		}
	})
}

func TestAFleetIsShedEvenly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, conns := withCallers(t, 2000)
		for _, c := range conns {
			c.AddCalls(1) // a watch
			c.AddStreams(1)
		}
		time.Sleep(time.Minute)
		calling, node := conns[0], conns[2000]
		calling.AddCalls(1)
		go l.Shed(t.Context(), shedNotice+10*time.Second)
		time.Sleep(shedNotice)
		for want := 2000; want >= fewConnections; want -= 100 {
			if open := l.Usage(PoolTenants).Open; open > want || open < want-1 {
				t.Errorf("%d connections are open, want %d", open, want)
			}
			time.Sleep(500 * time.Millisecond)
		}
		if open := l.conns.all(); !slices.Contains(open, calling) || !slices.Contains(open, node) {
			t.Error("a call or another node lost its connection")
		}
		for proto, admitted := range map[protocol]bool{protoSession: false, protoGRPC: false, protoHTTP: true, protoRaft: true, protoNode: true} {
			if err := l.turns.wait(t.Context(), "10.0.0.1", proto, never); admitted != (err == nil) {
				t.Errorf("a handshake for %s: %v", proto, err)
			}
		}
	})
}
