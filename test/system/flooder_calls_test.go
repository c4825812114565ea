package system

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/frames"
)

// Floods of calls, over gRPC and in sessions.

func (f *flooder) reads(ctx context.Context) {
	f.calls(ctx, func(ctx context.Context, c *grpc.ClientConn) error {
		_, err := hexrv1.NewVaultClient(c).Get(ctx, &hexrv1.GetRequest{Path: "k"})
		return err
	})
}

func (f *flooder) denials(ctx context.Context) {
	f.calls(ctx, func(ctx context.Context, c *grpc.ClientConn) error {
		_, err := hexrv1.NewVaultClient(c).Get(ctx, &hexrv1.GetRequest{Path: "k", Scope: "spiffe://hexr.cloud/agent/other/bot/*"})
		return err
	})
}

func (f *flooder) batches(ctx context.Context) {
	paths := strings.Split(strings.Repeat("k,", 99)+"k", ",")
	f.calls(ctx, func(ctx context.Context, c *grpc.ClientConn) error {
		_, err := hexrv1.NewVaultClient(c).BatchGet(ctx, &hexrv1.BatchGetRequest{Paths: paths})
		return err
	})
}

func (f *flooder) puts(ctx context.Context) {
	labels, value := map[string]string{}, bytes.Repeat([]byte("v"), 64<<10)
	for i := range 16 {
		labels[fmt.Sprintf("%064d", i)] = strings.Repeat("l", 256)
	}
	f.calls(ctx, func(ctx context.Context, c *grpc.ClientConn) error {
		_, err := hexrv1.NewVaultClient(c).Put(ctx, &hexrv1.PutRequest{Path: "k", Value: value, Metadata: labels})
		return err
	})
}

// smallPages lists overdue secrets one at a time. None is overdue, so each call scans many secrets.
func (f *flooder) smallPages(ctx context.Context) {
	f.calls(ctx, func(ctx context.Context, c *grpc.ClientConn) error {
		_, err := hexrv1.NewVaultClient(c).List(ctx, &hexrv1.ListRequest{PageSize: 1, Overdue: true})
		return err
	})
}

// emptyQueries looks through all of the caller's audit rows for what it never did.
func (f *flooder) emptyQueries(ctx context.Context) {
	f.calls(ctx, func(ctx context.Context, c *grpc.ClientConn) error {
		_, err := hexrv1.NewAuditClient(c).Query(ctx, &hexrv1.QueryRequest{PageSize: 1, Operation: "destroy"})
		return err
	})
}

// oldWatches starts watches at the first change, for a path that never changed.
func (f *flooder) oldWatches(ctx context.Context) {
	f.calls(ctx, func(ctx context.Context, c *grpc.ClientConn) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		stream, err := hexrv1.NewVaultClient(c).Watch(ctx, &hexrv1.WatchRequest{Path: "nothing", After: "1"})
		for n := 0; err == nil && n < 2; n++ { // the second bookmark comes when it has seen all
			_, err = stream.Recv()
		}
		return err
	})
}

// carried sends puts over 8 sessions as fast as it can, with cancellations of calls that don't exist.
func (f *flooder) carried(ctx context.Context) {
	put, err := proto.Marshal(&hexrv1.PutRequest{Path: "k", Value: make([]byte, 30<<10)})
	if err != nil {
		panic(err)
	}
	d := tls.Dialer{Config: f.tls.Clone()}
	d.Config.NextProtos = []string{"hexr-session"}
	f.many(ctx, 8, func(int) {
		conn, err := d.DialContext(ctx, "tcp", f.addr)
		if err != nil {
			f.Closed.Add(1)
			return
		}
		defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
		calls := frames.New(conn, 1<<20, time.Minute)
		var sending sync.WaitGroup
		defer sending.Wait()
		defer func() { _ = conn.Close() }()
		sending.Go(func() {
			for id := uint64(1); calls.Write(&hexrv1.Call{Id: id, Method: hexrv1.Vault_Put_FullMethodName, Request: put}) == nil; id++ {
				f.Sent.Add(1)
				if calls.Write(&hexrv1.Call{Cancelled: []uint64{id + 1}}) != nil {
					return
				}
			}
		})
		for {
			a := &hexrv1.Answer{}
			if calls.Read(a) != nil {
				f.Closed.Add(1)
				return
			}
			if a.GetError().GetReason() == "RATE_LIMITED" {
				f.Refused.Add(1)
			}
		}
	})
}

// silentCalls begins gRPC calls whose message never comes.
func (f *flooder) silentCalls(ctx context.Context) {
	f.open(ctx, 600, hexrv1.Vault_Put_FullMethodName, nil)
}

func (f *flooder) streams(ctx context.Context) {
	from := uint64(0)
	f.open(ctx, 200, hexrv1.Audit_Tail_FullMethodName, &hexrv1.TailRequest{From: &from})
}

func (f *flooder) open(ctx context.Context, n int, method string, first any) {
	conns, end := f.connect(1)
	defer end()
	f.many(ctx, n, func(int) {
		stream, err := conns[0].NewStream(ctx, &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, method)
		if err == nil && first != nil {
			err = stream.SendMsg(first)
		}
		for err == nil {
			err = stream.RecvMsg(&hexrv1.TailResponse{})
		}
		f.count(err)
	})
}
