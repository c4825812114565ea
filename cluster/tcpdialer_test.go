package cluster

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"
)

func TestAnUnknownNameDoesNotFloodDNS(t *testing.T) {
	t.Parallel()
	var queries atomic.Int64
	var d tcpDialer
	d.dialer.Resolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		queries.Add(1)
		return nil, errors.New("no DNS server")
	}}
	dial := func() int64 {
		var dns *net.DNSError
		if _, err := d.dial(t.Context(), "node.invalid:7443"); !errors.As(err, &dns) {
			t.Fatalf("got %v, want a DNS error", err)
		}
		return queries.Load()
	}
	begin := time.Now()
	first := dial()
	until(t, "a second lookup", func() bool { return dial() > first })
	if waited := time.Since(begin); waited < lookupPause {
		t.Errorf("the name was looked up again after %v", waited)
	}
}
