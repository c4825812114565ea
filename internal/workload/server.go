// Package workload serves the SPIFFE Workload API to one program, for dev clusters and for `hexrd run`.
package workload

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/spiffe/go-spiffe/v2/bundle/jwtbundle"
	"github.com/spiffe/go-spiffe/v2/bundle/spiffebundle"
	"github.com/spiffe/go-spiffe/v2/bundle/x509bundle"
	"github.com/spiffe/go-spiffe/v2/proto/spiffe/workload"
	"github.com/spiffe/go-spiffe/v2/svid/x509svid"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/hexrdev/hexrd/internal/broadcast"
	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/internal/unixsocket"
)

const (
	renewRetry = time.Second
	// clockInterval is the time between two looks at the clock. Timers stand still while a laptop sleeps, and its SVIDs
	// end meanwhile.
	clockInterval  = 2 * time.Second
	securityHeader = "workload.spiffe.io"
	// backdate is how long before their issue hexrd's SVIDs become valid.
	backdate = time.Minute
	// maxSocketName is the limit of macOS, which is lower than that of Linux.
	maxSocketName = 103
)

// Issued is what a Workload API serves: an identity and the bundles.
type Issued struct {
	SVID *x509svid.SVID
	// Others are further identities of the same program, without bundles of their own.
	Others []Issued
	X509   *x509bundle.Bundle
	JWT    *jwtbundle.Bundle
	// Federated are the bundles of other trust domains.
	Federated []*spiffebundle.Bundle
	// Token makes a JWT-SVID of the identity; nil: it has none.
	Token func(ctx context.Context, audience []string) (string, error)
	// Stale is closed when a newer bundle is to be had; nil: that is not told.
	Stale <-chan struct{}
	// Revocable makes the server call issue again after each request for the SVID, since programs ask when a node has
	// refused theirs.
	Revocable bool
	// Replaced is set if somebody else renews the SVID. The server polls it, and calls issue when it reports a new one.
	Replaced func() bool
}

func (i Issued) halfLife() time.Time {
	leaf := i.SVID.Certificates[0]
	begin := leaf.NotBefore.Add(backdate)
	return begin.Add(leaf.NotAfter.Sub(begin) / 2)
}

func (i Issued) isDue() bool {
	if i.Replaced != nil {
		return i.Replaced() || slices.ContainsFunc(i.Others, Issued.isDue)
	}
	clockWentBack := time.Now().Before(i.SVID.Certificates[0].NotBefore)
	return clockWentBack || !time.Now().Before(i.halfLife())
}

// nextCheck returns how long to wait before asking isDue.
func (i Issued) nextCheck() time.Duration {
	if i.Replaced != nil {
		return clockInterval
	}
	return min(max(time.Until(i.halfLife()), 100*time.Millisecond), clockInterval)
}

// Server is a SPIFFE Workload API that serves one program's identities on a unix
// socket of mode 0600. It renews the SVIDs at half of their life.
type Server struct {
	workload.UnimplementedSpiffeWorkloadAPIServer
	socket string
	issue  func(context.Context) (Issued, error)
	grpc   *grpc.Server
	asked  chan struct{} // holds one after a request for a revocable SVID

	mu      sync.Mutex
	current Issued
	changed broadcast.Signal

	cancel context.CancelFunc
	wg     sync.WaitGroup
}

// Serve serves what issue gives. ctx bounds the first issue alone.
func Serve(ctx context.Context, socket string, issue func(context.Context) (Issued, error)) (*Server, error) {
	if len(socket) > maxSocketName {
		return nil, fmt.Errorf("the socket's name %s is longer than %d bytes: set TMPDIR to a shorter path", socket, maxSocketName)
	}
	first, err := issue(ctx)
	if err != nil {
		return nil, fmt.Errorf("issue an SVID: %w", err)
	}
	l, err := unixsocket.Listen(ctx, socket, 0o600)
	if err != nil {
		return nil, err
	}
	run, cancel := context.WithCancel(context.Background())
	s := &Server{
		socket: socket, issue: issue, grpc: grpc.NewServer(), current: first, cancel: cancel, asked: make(chan struct{}, 1),
	}
	workload.RegisterSpiffeWorkloadAPIServer(s.grpc, s)
	s.wg.Go(func() { _ = s.grpc.Serve(l) })
	s.wg.Go(func() { s.renew(run) })
	return s, nil
}

// Address is what SPIFFE_ENDPOINT_SOCKET is set to.
func (s *Server) Address() string { return "unix://" + s.socket }

// Close ends the server and waits.
func (s *Server) Close() error {
	s.cancel()
	s.grpc.Stop()
	s.wg.Wait()
	return nil
}

func (s *Server) renew(ctx context.Context) {
	for {
		issued, _ := s.next()
		select {
		case <-time.After(issued.nextCheck()):
			if !issued.isDue() {
				continue
			}
		case <-issued.Stale:
		case <-s.asked:
		case <-ctx.Done():
			return
		}
		next, err := s.issue(ctx)
		if err == nil {
			s.mu.Lock()
			s.current = next
			s.changed.Fire()
			s.mu.Unlock()
		}
		if (err != nil || next.SVID == issued.SVID) && !sleep.For(ctx, renewRetry) {
			return
		}
	}
}

func (s *Server) next() (Issued, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.current, s.changed.Next()
}

// fromWorkload refuses calls without the header that a server-side request
// forgery can't set.
func fromWorkload(ctx context.Context) error {
	md, _ := metadata.FromIncomingContext(ctx)
	if v := md.Get(securityHeader); len(v) != 1 || v[0] != "true" {
		return status.Error(codes.InvalidArgument, "the header "+securityHeader+": true is required")
	}
	return nil
}

// stream sends what make gives, now and after each renewal.
func stream[R any](s *Server, out grpc.ServerStreamingServer[R], make func(Issued) (*R, error)) error {
	if err := fromWorkload(out.Context()); err != nil {
		return err
	}
	for {
		issued, changed := s.next()
		resp, err := make(issued)
		if err != nil {
			return status.Error(codes.Internal, "cannot marshal the SVID")
		}
		if err := out.Send(resp); err != nil {
			return err
		}
		select {
		case <-changed:
		case <-out.Context().Done():
			return out.Context().Err()
		}
	}
}

// FetchX509SVID streams the SVIDs with their keys.
func (s *Server) FetchX509SVID(_ *workload.X509SVIDRequest, out grpc.ServerStreamingServer[workload.X509SVIDResponse]) error {
	if issued, _ := s.next(); issued.Revocable {
		select {
		case s.asked <- struct{}{}:
		default:
		}
	}
	return stream(s, out, func(i Issued) (*workload.X509SVIDResponse, error) {
		resp := &workload.X509SVIDResponse{FederatedBundles: federated(i)}
		for _, one := range append([]Issued{i}, i.Others...) {
			certs, key, err := one.SVID.MarshalRaw()
			if err != nil {
				return nil, err
			}
			resp.Svids = append(resp.Svids, &workload.X509SVID{
				SpiffeId: one.SVID.ID.String(), X509Svid: certs, X509SvidKey: key, Bundle: rawBundle(i.X509),
			})
		}
		return resp, nil
	})
}

// FetchX509Bundles streams the X.509 bundle.
func (s *Server) FetchX509Bundles(_ *workload.X509BundlesRequest, out grpc.ServerStreamingServer[workload.X509BundlesResponse]) error {
	return stream(s, out, func(i Issued) (*workload.X509BundlesResponse, error) {
		bundles := federated(i)
		bundles[i.X509.TrustDomain().IDString()] = rawBundle(i.X509)
		return &workload.X509BundlesResponse{Bundles: bundles}, nil
	})
}

func federated(i Issued) map[string][]byte {
	bundles := map[string][]byte{}
	for _, b := range i.Federated {
		bundles[b.TrustDomain().IDString()] = rawBundle(b.X509Bundle())
	}
	return bundles
}

func rawBundle(b *x509bundle.Bundle) []byte {
	var raw []byte
	for _, cert := range b.X509Authorities() {
		raw = append(raw, cert.Raw...)
	}
	return raw
}
