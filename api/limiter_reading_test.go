package api_test

import (
	"context"
	"runtime"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/api/ratelimit"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestUnfinishedRequests: a node reads a few requests of a caller at a time. So a caller that doesn't
// finish its requests holds little of the node's memory, and keeps nobody else waiting.
func TestUnfinishedRequests(t *testing.T) {
	t.Parallel()
	l := newLimited(t)
	conn := l.GRPC(bot)
	unfinished, finish := context.WithCancel(t.Context())
	defer finish()
	for range ratelimit.MaxReading {
		if _, err := conn.NewStream(unfinished, &grpc.StreamDesc{ClientStreams: true}, hexrv1.Vault_Put_FullMethodName); err != nil {
			t.Fatal(err)
		}
	}
	answer := func() codes.Code {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := hexrv1.NewVaultClient(conn).WhoAmI(ctx, &hexrv1.WhoAmIRequest{})
		return status.Code(err)
	}
	testcluster.Until(t, "its next call to wait", func() bool { return answer() == codes.DeadlineExceeded })
	l.pass(other, "PUT", "/v1/secrets/k", ofSize(1))
	finish()
	testcluster.Until(t, "its next call to be answered", func() bool { return answer() == codes.OK })
}

// TestManyViolations: a request that breaks a rule again and again is refused at the first time, and a very long one
// before it is decoded. It measures memory, and so runs alone.
func TestManyViolations(t *testing.T) {
	l := newLimited(t)
	vault, req := hexrv1.NewVaultClient(l.GRPC(bot)), &hexrv1.BatchGetRequest{Paths: make([]string, 500_000)}
	if _, err := vault.BatchGet(t.Context(), &hexrv1.BatchGetRequest{Paths: req.Paths[:4000]}); status.Code(err) != codes.InvalidArgument {
		t.Errorf("4,000 empty paths: %v", err)
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := vault.BatchGet(t.Context(), req)
	runtime.ReadMemStats(&after)
	if status.Code(err) != codes.Internal || !strings.Contains(status.Convert(err).Message(), "too many elements") {
		t.Errorf("500,000 empty paths: %v", err)
	}
	if took := (after.TotalAlloc - before.TotalAlloc) >> 20; took > 30 {
		t.Errorf("to refuse a request of 1 MiB took %d MiB", took)
	}
}
