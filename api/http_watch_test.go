package api_test

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// sse reads server-sent events.
type sse struct {
	resp *http.Response
	r    *bufio.Reader
}

type sseEvent struct {
	id, name string
	data     map[string]any
}

func (node *runningNode) sse(c *http.Client, path string, header ...string) *sse {
	node.t.Helper()
	ctx, cancel := context.WithTimeout(node.t.Context(), patience)
	node.t.Cleanup(cancel)
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+node.Addr()+path, nil)
	if err != nil {
		node.t.Fatal(err)
	}
	for i := 0; i < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	c.Timeout = 0
	resp, err := c.Do(req)
	if err != nil {
		node.t.Fatal(err)
	}
	node.t.Cleanup(func() { _ = resp.Body.Close() })
	if resp.StatusCode != http.StatusOK || resp.Header.Get("Content-Type") != "text/event-stream" {
		node.t.Fatalf("status %d, %s", resp.StatusCode, resp.Header.Get("Content-Type"))
	}
	return &sse{resp, bufio.NewReader(resp.Body)}
}

func (s *sse) next() (e sseEvent, err error) {
	for {
		line, err := s.r.ReadString('\n')
		if err != nil {
			return e, err
		}
		field, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": ")
		switch field {
		case "":
			return e, nil
		case "id":
			e.id = value
		case "event":
			e.name = value
		case "data":
			if err := json.Unmarshal([]byte(value), &e.data); err != nil {
				return e, err
			}
		}
	}
}

// change waits for the next event that is not a bookmark.
func (s *sse) change() (e sseEvent, err error) {
	for e.name == "" || e.name == "bookmark" {
		if e, err = s.next(); err != nil {
			return e, err
		}
	}
	return e, nil
}

// TestWatchOverHTTP checks the form of events, and that a watch goes on after one that is named in the
// query, or in the header that browsers send.
func TestWatchOverHTTP(t *testing.T) {
	t.Parallel()
	node := startNode(t)
	bot, web := node.Client("/agent/acme/bot/main"), node.HTTP("/agent/acme/bot/researcher")
	s := node.sse(web, "/v1/watch")
	first, err := s.next()
	if err != nil || first.name != "bookmark" || first.id == "" || first.data["cursor"] != first.id || first.data["type"] != "bookmark" || first.data["path"] != nil {
		t.Fatalf("%v, %v", first, err)
	}
	node.put(bot, "a", "")
	node.put(bot, "b", "")
	e, err := s.change()
	if err != nil || e.name != "put" || e.data["path"] != "a" || e.data["version"] != 1.0 || e.data["scope"] != "spiffe://hexr.cloud/agent/acme/bot/*" ||
		e.data["cursor"] != e.id || e.data["index"] == nil || e.data["time"] == nil || len(e.data) != 7 {
		t.Fatalf("%v, %v", e, err)
	}
	for _, again := range []*sse{node.sse(web, "/v1/watch?after="+e.id), node.sse(web, "/v1/watch", "Last-Event-ID", e.id)} {
		if e, err := again.change(); err != nil || e.data["path"] != "b" {
			t.Errorf("behind the first event comes %v, %v", e, err)
		}
	}
	if e, err := node.sse(web, "/v1/watch?after=999999999").next(); err != nil || e.name != "resync" {
		t.Errorf("a cursor of the future: %v, %v", e, err)
	}
	node.Stop("n1")
	for {
		e, err := s.change()
		if err != nil {
			t.Fatalf("the node stopped, and the stream ended with %v", err)
		}
		if e.name == "error" {
			if reason := e.data["error"].(map[string]any)["reason"]; reason != "STOPPING" {
				t.Errorf("it ends with %v", reason)
			}
			return
		}
	}
}

// TestWatchEndsWithTheSVID: the stream of an identity ends when its SVID does,
// and shows nothing later.
func TestWatchEndsWithTheSVID(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	testpace.Retry(t, watchUntilTheSVIDExpires)
}

func watchUntilTheSVIDExpires(t *testpace.Try) {
	node := &runningNode{testcluster.Start(t.T, 1), t}
	svid := node.SVID("/agent/acme/bot/main", t.Lifetime(4*time.Second))
	s := node.sse(testcluster.HTTPWith(node.TLSWith([]tls.Certificate{testcluster.Certificate(svid)})), "/v1/watch")
	bot := node.Client("/agent/acme/bot/main")
	node.put(bot, "k", "")
	if e, err := s.change(); err != nil || e.data["path"] != "k" {
		t.Fatal(e, err)
	}
	t.Ready()
	puts, stop := context.WithCancel(t.Context())
	defer stop()
	go func() {
		for puts.Err() == nil {
			_, _ = bot.Put(puts, "k", []byte("v"), client.PutOptions{})
		}
	}()
	end := svid.Certificates[0].NotAfter
	for {
		e, err := s.next()
		switch {
		case err != nil:
			if !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) && time.Now().Before(end) {
				t.Errorf("it ended with %v", err)
			}
			return
		case e.name == "error":
			if reason := e.data["error"].(map[string]any)["reason"]; reason != "SVID_EXPIRED" {
				t.Errorf("it ended with %v", reason)
			}
			return
		case e.data["time"].(string) > end.Add(time.Second).UTC().Format(time.RFC3339Nano):
			t.Fatalf("%v is shown, and the SVID ended at %v", e, end)
		}
	}
}
