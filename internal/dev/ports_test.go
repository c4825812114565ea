package dev

import (
	"context"
	"net"
	"os/exec"
	"runtime"
	"sync"
	"testing"
)

// No address is given twice, and each can be listened on at once. That holds while the program starts other processes.
func TestPorts(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	var starter sync.WaitGroup
	defer starter.Wait()
	defer stop()
	starter.Go(func() {
		for ctx.Err() == nil {
			_ = exec.CommandContext(ctx, "true").Run()
		}
	})
	p, given := NewPorts(), map[string]bool{}
	for range 100 {
		addr, err := p.Free(t.Context())
		if err != nil || given[addr] {
			t.Fatal(addr, err, given[addr])
		}
		given[addr] = true
		l, err := net.Listen("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		_ = l.Close()
	}
}

func TestPortsOfOthersAreSkipped(t *testing.T) {
	first := NewPorts()
	down, err := first.Free(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	second := &Ports{next: first.next - 1}
	running, err := second.Free(t.Context())
	if err != nil || running == down {
		t.Fatalf("got %s, %v while a node at %s is down", running, err, down)
	}

	l, err := net.Listen("tcp", running)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	_ = second.claims[0].Close()
	third := &Ports{next: first.next - 1}
	if got, err := third.Free(t.Context()); err != nil || got == down || got == running {
		t.Errorf("got %s, %v while %s is claimed and %s has a listener", got, err, down, running)
	}
	runtime.KeepAlive(first)
}
