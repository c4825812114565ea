package server_test

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/server"
)

// TestWaitingNodeIsNoticed: a node lost its disk and has no token to join with. Its metrics say that it answers nobody,
// and whoever asks for the cluster's status hears of the cluster, not of that node alone.
func TestWaitingNodeIsNoticed(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	waiting := c.Add("n2", func(_ string, cfg *server.Config) { cfg.Join = c.Addresses("n1") })
	opened := make(chan error, 1)
	go func() {
		_, err := server.Open(t.Context(), *waiting)
		opened <- err
	}()
	t.Cleanup(func() {
		if <-opened == nil {
			t.Error("n2 belongs to a cluster")
		}
	})
	why := func() string {
		s, err := c.Client("/hexr/operator/ann", "n2").Status(t.Context())
		if err != nil && !errors.Is(err, client.ErrUnavailable) {
			t.Fatal(err)
		}
		return s.GetNotReady()
	}
	testcluster.Until(t, "n2 to say that it needs a token", func() bool { return strings.Contains(why(), "a join token is required") })

	resp, err := c.HTTP("/hexr/scraper/prometheus").Get("https://" + waiting.Bind + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(resp.Body)
	if err := errors.Join(err, resp.Body.Close()); err != nil || resp.StatusCode != http.StatusOK || !strings.Contains(string(text), "\nhexrd_healthy 0\n") {
		t.Errorf("%d, %v: %s", resp.StatusCode, err, text)
	}
	for range 8 { // each client begins at one of the two
		if s, err := c.Client("/hexr/operator/ann", "n1", "n2").Status(t.Context()); err != nil || s.GetNode() != "n1" {
			t.Errorf("%s answers, %v", s.GetNode(), err)
		}
	}
}
