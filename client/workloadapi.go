package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spiffe/go-spiffe/v2/svid/x509svid"
	"github.com/spiffe/go-spiffe/v2/workloadapi"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

const (
	// socketWait is how long Dial waits for a Workload API that doesn't listen.
	socketWait = 5 * time.Second
	// firstSVIDWait is how long it waits for one that does. SPIRE can need 10 s to learn about a new pod. Meanwhile it
	// denies the request, or holds it.
	firstSVIDWait = 30 * time.Second
)

// workloadSource has one of the SVIDs of a SPIFFE Workload API.
type workloadSource struct {
	*workloadStream
	idPrefix string
	release  func() error // may be called twice
}

// workloadStream follows a Workload API for one or more clients.
type workloadStream struct {
	*workloadapi.X509Source
	api *workloadapi.Client

	mu    sync.Mutex
	svids []*x509svid.SVID // of the last update
	users int              // the last one closes the stream
}

// openWorkload waits for the first SVID. idPrefix is Config.IDPrefix.
func openWorkload(ctx context.Context, idPrefix string, options ...workloadapi.ClientOption) (source, error) {
	// gRPC's own delay between dials grows to two minutes: too long to wait for an agent that is back.
	redial := grpc.WithConnectParams(grpc.ConnectParams{
		MinConnectTimeout: firstSVIDWait,
		Backoff:           backoff.Config{BaseDelay: 200 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: 2 * time.Second},
	})
	api, err := workloadapi.New(ctx, append(options, workloadapi.WithDialOptions(redial), workloadapi.WithBackoffStrategy(everySecond{}))...)
	if err != nil {
		return nil, err
	}
	s := &workloadStream{api: api, users: 1}
	keepAll := func(svids []*x509svid.SVID) *x509svid.SVID {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.svids = svids
		return svids[0]
	}
	begin := time.Now()
	ctx, cancel := context.WithTimeout(ctx, firstSVIDWait)
	defer cancel()
	defer time.AfterFunc(socketWait, func() {
		if _, err := api.FetchX509SVID(ctx); status.Code(err) == codes.Unavailable {
			cancel()
		}
	}).Stop()
	s.X509Source, err = workloadapi.NewX509Source(ctx, workloadapi.WithClient(api), workloadapi.WithDefaultX509SVIDPicker(keepAll))
	if err != nil {
		_ = api.Close()
		return nil, fmt.Errorf("the SPIFFE Workload API returned no SVID within %.0f s: "+
			"check that its server is running and that this process is registered", time.Since(begin).Seconds())
	}
	return s.source(idPrefix), nil
}

// DialAs returns another client with c's Config, except for its IDPrefix. Close it as you would any other.
//
// A Workload API sends all of a process's SVIDs to each stream. So if c has the SVID with exactly that path, the two share a stream.
func (c *Client) DialAs(ctx context.Context, idPrefix string) (*Client, error) {
	cfg := c.cfg
	cfg.IDPrefix = idPrefix
	if s, ok := c.source.(workloadSource); ok && s.join(idPrefix) {
		return newClient(ctx, cfg, s.source(idPrefix))
	}
	src, err := openSource(ctx, cfg)
	if err != nil {
		return nil, err
	}
	return newClient(ctx, cfg, src)
}

// join adds a user if the stream is open, and has the SVID with that path.
func (s *workloadStream) join(path string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.users == 0 || s.pick(path).ID.Path() != path {
		return false
	}
	s.users++
	return true
}

// source returns the source for a user that is already counted.
func (s *workloadStream) source(idPrefix string) workloadSource {
	return workloadSource{s, idPrefix, sync.OnceValue(s.leave)}
}

func (s *workloadStream) leave() error {
	s.mu.Lock()
	s.users--
	last := s.users == 0
	s.mu.Unlock()
	if !last {
		return nil
	}
	return errors.Join(s.Close(), s.api.Close())
}

// pick needs mu.
func (s *workloadStream) pick(idPrefix string) *x509svid.SVID {
	if i := slices.IndexFunc(s.svids, func(svid *x509svid.SVID) bool { return svid.ID.Path() == idPrefix }); i >= 0 {
		return s.svids[i]
	}
	return s.svids[max(0, slices.IndexFunc(s.svids, func(svid *x509svid.SVID) bool { return strings.HasPrefix(svid.ID.Path(), idPrefix) }))]
}

func (s workloadSource) GetX509SVID() (*x509svid.SVID, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pick(s.idPrefix), nil
}

func (s workloadSource) Close() error { return s.release() }

// everySecond replaces go-spiffe's backoff, whose pauses would grow to 7 s within firstSVIDWait.
type everySecond struct{}

func (everySecond) NewBackoff() workloadapi.Backoff { return everySecond{} }
func (everySecond) Next() time.Duration             { return time.Second }
func (everySecond) Reset()                          {}
