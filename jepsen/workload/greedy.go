package workload

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffegrpc/grpccredentials"
	"github.com/spiffe/go-spiffe/v2/spiffetls/tlsconfig"
	"github.com/spiffe/go-spiffe/v2/workloadapi"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/jepsen/arena"
	"github.com/hexrdev/hexrd/jepsen/history"
)

const (
	stagedAtOnce = 32
	greedyLease  = time.Second
	greedyRounds = 50 // rounds before it reconnects
)

// Greedy is an agent that makes its records as large as it can: versions with full labels, a rotation that it stages
// again and again, one path in many processes, and many long paths. The other workloads must not notice.
type Greedy struct {
	Sessions []*Session // of two processes
	Cluster  *arena.Cluster
	Pause    time.Duration

	values atomic.Uint64
}

// Run works until ctx ends.
func (w *Greedy) Run(ctx context.Context, worker int, r *rand.Rand) {
	o := history.Op{Workload: "greedy", Worker: worker, Kind: history.Put, Value: "g", Labels: fullLabels}
	rotated := &staged{path: fmt.Sprintf("greedy/staged/%d", worker)}
	o.Path, o.Expected = rotated.path, new(uint64)
	for ctx.Err() == nil {
		w.Sessions[0].Do(ctx, r, nil, o)
		conn, err := w.connect(ctx, r)
		for i := 0; err == nil && i < greedyRounds && ctx.Err() == nil; i++ {
			w.grow(ctx, worker, r, rotated.path)
			w.Sessions[0].record(ctx, r, history.Op{Workload: "greedy", Worker: worker, Kind: history.Rotate, Path: rotated.path},
				func(ctx context.Context, _ *history.Op) error {
					return rotated.again(ctx, hexrv1.NewVaultClient(conn), r)
				})
			rest(ctx, r, w.Pause)
		}
		if err == nil {
			_ = conn.Close()
		}
		rest(ctx, r, w.Pause)
	}
}

// grow puts something that makes a row larger, reads what other processes have put, or lists the
// versions of the secret that is staged again and again.
func (w *Greedy) grow(ctx context.Context, worker int, r *rand.Rand, stagedPath string) {
	n := w.values.Add(1)
	o := history.Op{Workload: "greedy", Worker: worker, Kind: history.Put, Value: fmt.Sprintf("g%d", n), Labels: fullLabels}
	caller := w.Sessions[0]
	switch r.IntN(5) {
	case 0:
		o.Path = "greedy/versions"
	case 1:
		o.Path = fmt.Sprintf("greedy/%s/%d", strings.Repeat("p", 480), n)
	case 2:
		o.Path, o.Scope = "greedy/siblings", fmt.Sprintf("p%d", n)
	case 3:
		o.Kind, o.Path, o.Value = history.Versions, stagedPath, ""
	default:
		caller = w.Sessions[1]
		o.Kind, o.Path, o.Value = history.Get, "greedy/siblings", ""
	}
	caller.Do(ctx, r, nil, o)
}

// fullLabels has the most and longest labels that a put allows.
var fullLabels = func() map[string]string {
	all := map[string]string{}
	for i := range 16 {
		all[fmt.Sprintf("%064d", i)] = strings.Repeat("x", 256)
	}
	return all
}()

// connect opens a plain gRPC connection to a random member, because the Go client does not expose the single steps of a
// rotation.
func (w *Greedy) connect(ctx context.Context, r *rand.Rand) (*grpc.ClientConn, error) {
	source, err := workloadapi.NewX509Source(ctx, workloadapi.WithClientOptions(workloadapi.WithAddr(w.Sessions[0].identity.Socket)))
	if err != nil {
		return nil, err
	}
	defer func() { _ = source.Close() }()
	svid, err := source.GetX509SVID()
	if err != nil {
		return nil, err
	}
	bundle, err := source.GetX509BundleForTrustDomain(svid.ID.TrustDomain())
	if err != nil {
		return nil, err
	}
	members := w.Cluster.Addresses()
	return grpc.NewClient("passthrough:///"+members[r.IntN(len(members))],
		grpc.WithTransportCredentials(grpccredentials.MTLSClientCredentials(svid, bundle, tlsconfig.AuthorizeMemberOf(svid.ID.TrustDomain()))))
}

// staged is a secret whose rotation is begun once, and staged again and again.
type staged struct {
	path       string
	generation uint64
}

func (s *staged) again(ctx context.Context, v hexrv1.VaultClient, r *rand.Rand) error {
	ctx, cancel := context.WithTimeout(ctx, attemptLimit)
	defer cancel()
	if s.generation == 0 {
		begun, err := v.RotateBegin(ctx, &hexrv1.RotateBeginRequest{Path: s.path, RequestId: requestID(r), Ttl: durationpb.New(greedyLease)})
		if err != nil {
			return err
		}
		s.generation = begun.GetGeneration()
	}
	ended := make(chan error, stagedAtOnce)
	for range stagedAtOnce {
		req := &hexrv1.RotateStageRequest{Path: s.path, RequestId: requestID(r), Generation: s.generation, Value: []byte("g")}
		go func() {
			_, err := v.RotateStage(ctx, req)
			ended <- err
		}()
	}
	var errs []error
	for range stagedAtOnce {
		errs = append(errs, <-ended)
	}
	if status.Code(errs[0]) == codes.Aborted {
		s.generation = 0
	}
	return errors.Join(errs...)
}

func requestID(r *rand.Rand) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, r.Uint64()), r.Uint64())
}
