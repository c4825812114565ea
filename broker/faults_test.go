package broker

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/hexrdev/hexrd/broker/front"
)

const (
	plainGRPC   = "gRPC"
	pingingGRPC = "gRPC with xai_sdk's pings"

	// A ping after 30 s keeps a connection open until the model has answered.
	idleLimit, thinkingTime = 40 * time.Second, 45 * time.Second
)

// serviceFault sends the requests that meet one fault.
type serviceFault struct {
	name      string
	http2Only bool
	slow      bool
	run       func(*trial)
	// mayLose is how many requests the brokered client may lose, even if the direct one loses fewer.
	mayLose int
}

var serviceFaults = []serviceFault{
	{name: "silent drop", slow: true, mayLose: 10, run: func(c *trial) {
		c.postEvery(time.Second/2, 2, "answer", time.Minute) // so that the broker has spare connections to lose
		c.middlebox.drop()
		c.postEvery(time.Second, 14, "answer", 20*time.Second)
	}},
	{name: "connection reset", run: postOnce("reset")},
	{name: "connection reset in a response", run: postOnce("begin-reset")},
	{name: "stream reset", http2Only: true, run: postOnce("abort")},
	{name: "stream reset in a response", http2Only: true, run: postOnce("begin-abort")},
	{name: "GOAWAY", http2Only: true, run: func(c *trial) {
		for range 3 {
			_ = c.post("answer", time.Minute)
			c.postEvery(middleboxDelay/2, 5, "goaway-answer", time.Minute)
		}
	}},
	{name: "idle limit", slow: true, run: postOnce("think-answer")},
}

func postOnce(script string) func(*trial) {
	return func(c *trial) { _ = c.post(script, 3*time.Minute) }
}

// With -v, this prints both clients' losses.
func TestServiceFaultsBesideADirectClient(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	var sent atomic.Int64
	var all sync.WaitGroup // the trials mostly wait, so they do not count against -parallel
	for _, fault := range serviceFaults {
		protocols := []string{http2, plainGRPC}
		if !fault.http2Only {
			protocols = append(protocols, http1)
		}
		if fault.slow {
			if testing.Short() {
				continue
			}
			protocols = append(protocols, pingingGRPC)
		}
		for _, protocol := range protocols {
			all.Go(func() {
				t.Run(fault.name+", "+protocol, func(t *testing.T) { sent.Add(compareClients(t, s, fault, protocol)) })
			})
		}
	}
	all.Wait()
	if rows := len(s.Granted("use")); int64(rows) != sent.Load() {
		t.Errorf("%d brokered requests have %d audit rows", sent.Load(), rows)
	}
}

// compareClients returns the number of brokered requests.
func compareClients(t *testing.T, s *stage, fault serviceFault, protocol string) int64 {
	direct, brokered := newTrial(t, protocol), newTrial(t, protocol)
	direct.connectDirectly()
	brokered.connectThrough(s)
	var both sync.WaitGroup
	for _, c := range []*trial{direct, brokered} {
		both.Go(func() {
			if err := c.post("answer", time.Minute); err != nil {
				t.Errorf("before the fault: %v", err)
			}
			fault.run(c)
		})
	}
	both.Wait()
	t.Logf("of %d requests, the direct client lost %d, and the brokered one %d", direct.sent.Load()-1, len(direct.lost), len(brokered.lost))
	if len(brokered.lost) > cmp.Or(fault.mayLose, len(direct.lost)) {
		t.Errorf("the brokered client lost too many: %v", brokered.lost)
	}
	if len(direct.lost) == 1 && len(brokered.lost) == 1 && status.Code(direct.lost[0]) != status.Code(brokered.lost[0]) {
		t.Errorf("the direct client got %v, and the brokered one %v", direct.lost[0], brokered.lost[0])
	}
	if err := brokered.post("answer", time.Minute); err != nil {
		t.Errorf("after the fault: %v", err)
	}
	var processed []string
	for _, r := range brokered.service.take() {
		if slices.Contains(processed, r.Body) {
			t.Errorf("the service processed %q twice", r.Body)
		}
		processed = append(processed, r.Body)
	}
	return brokered.sent.Load()
}

// trial is one client, with its own service behind a middlebox.
type trial struct {
	t         *testing.T
	protocol  string
	service   *services
	middlebox *middlebox
	call      echoCall
	sent      atomic.Int64

	mu   sync.Mutex
	lost []error
}

// echoCall posts a text, and returns the response.
type echoCall func(ctx context.Context, path, text string) (string, error)

func newTrial(t *testing.T, protocol string) *trial {
	c := &trial{t: t, protocol: protocol, service: startServicesOver(t, protocol, "api.openai.com")}
	c.middlebox = startMiddlebox(t, c.service.address, idleLimit)
	c.service.answers(t, c.serve)
	return c
}

// serve follows the script in a request's path.
func (c *trial) serve(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", r.Header.Get("Content-Type"))
	for step := range strings.SplitSeq(strings.TrimPrefix(r.URL.Path, "/v1/"), "-") {
		switch step {
		case "answer":
			_, _ = io.Copy(w, r.Body)
			w.Header().Set(http.TrailerPrefix+"Grpc-Status", "0")
		case "begin":
			_ = http.NewResponseController(w).Flush()
			time.Sleep(20 * middleboxDelay)
		case "think":
			time.Sleep(thinkingTime)
		case "goaway":
			w.Header().Set("Connection", "close")
		case "reset":
			c.middlebox.reset(r.RemoteAddr)
		case "abort":
			panic(http.ErrAbortHandler)
		}
	}
}

func (c *trial) post(script string, patience time.Duration) error {
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	text := fmt.Sprint("payment ", c.sent.Add(1))
	echo, err := c.call(ctx, "/v1/"+script, text)
	if err == nil && echo != text {
		err = errors.New(echo)
	}
	if err != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.lost = append(c.lost, err)
	}
	return err
}

func (c *trial) postEvery(interval time.Duration, count int, script string, patience time.Duration) {
	var requests sync.WaitGroup
	for range count {
		requests.Go(func() { _ = c.post(script, patience) })
		time.Sleep(interval)
	}
	requests.Wait()
}

func (c *trial) connectDirectly() {
	config := &tls.Config{RootCAs: c.service.roots, ServerName: "api.openai.com"}
	if !strings.HasPrefix(c.protocol, plainGRPC) {
		c.call = c.overHTTP(&http.Transport{TLSClientConfig: config, ForceAttemptHTTP2: true}, "https://"+c.middlebox.address)
		return
	}
	conn, err := grpc.NewClient("passthrough:///"+c.middlebox.address, append(c.grpcOptions(), grpc.WithTransportCredentials(credentials.NewTLS(config)))...)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = conn.Close() })
	c.call = overGRPC(conn)
}

func (c *trial) connectThrough(s *stage) {
	upstream := c.service.upstream()
	upstream.ConnectTo[grpcHost] = c.middlebox.address
	if strings.HasPrefix(c.protocol, plainGRPC) {
		c.call = overGRPC(s.dialGRPC(c.t, upstream, c.grpcOptions()...))
		return
	}
	own := *s
	own.socket = s.startBroker(c.t, upstream)
	c.call = c.overHTTP(&http.Transport{}, own.startFront(c.t, agentPath, front.Config{})+"/api.openai.com")
}

func (c *trial) grpcOptions() []grpc.DialOption {
	if c.protocol != pingingGRPC {
		return nil
	}
	pings := keepalive.ClientParameters{Time: 30 * time.Second, Timeout: 10 * time.Second, PermitWithoutStream: true}
	return []grpc.DialOption{grpc.WithUserAgent("XaiSdk/1.21.0"), grpc.WithKeepaliveParams(pings)}
}

func (c *trial) overHTTP(transport *http.Transport, base string) echoCall {
	c.t.Cleanup(transport.CloseIdleConnections)
	return func(ctx context.Context, path, text string) (string, error) {
		resp, err := transport.RoundTrip(request(c.t, "POST", base+path, text).WithContext(ctx))
		if err != nil {
			return "", err
		}
		defer func() { _ = resp.Body.Close() }()
		echo, err := io.ReadAll(resp.Body)
		return string(echo), err
	}
}

func overGRPC(conn *grpc.ClientConn) echoCall {
	return func(ctx context.Context, path, text string) (string, error) {
		var echo wrapperspb.StringValue
		err := conn.Invoke(metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+placeholder), path, wrapperspb.String(text), &echo)
		return echo.GetValue(), err
	}
}
