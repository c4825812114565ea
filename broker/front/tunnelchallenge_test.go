package front

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/test/bufconn"
)

// challengingFront has the password KEY, and a key for bound.test.
func challengingFront(t *testing.T) (*Front, reportedLines) {
	tunnels, err := NewTunnels(TunnelsConfig{Services: []string{"bound.test:443"}})
	if err != nil {
		t.Fatal(err)
	}
	lines := make(reportedLines, 100)
	return New(Config{Key: "KEY", Tunnels: tunnels, Failed: lines.add}), lines
}

func askForTunnel(f *Front, host, password, userAgent string) {
	r := httptest.NewRequest(http.MethodConnect, net.JoinHostPort(host, "443"), nil)
	if r.SetBasicAuth("hexrd", password); password != "" {
		r.Header.Set("Proxy-Authorization", r.Header.Get("Authorization"))
	}
	r.Header.Set("User-Agent", userAgent)
	f.ServeHTTP(httptest.NewRecorder(), r)
}

func TestAnUnansweredChallengeIsReportedOnce(t *testing.T) {
	for _, c := range []struct {
		host, password, userAgent, bridge, remedy string
		lasting                                   bool
		mode                                      tunnelMode
	}{
		{host: "other.test", remedy: "hexrd run -- env no_proxy="},
		{host: "other.test", lasting: true, remedy: "hexrd project env"},
		{host: "other.test", lasting: true, bridge: "host.test", remedy: "hexrd project compose"},
		{host: "other.test", userAgent: "Mozilla/5.0", remedy: "--no-proxy-server"},
		{host: "other.test", password: "private", remedy: "restart it"},
		{host: "other.test", mode: modeSandbox, remedy: "the user and the password"},
		{host: "bound.test", remedy: "the user and the password"},
	} {
		synctest.Test(t, func(t *testing.T) {
			f, lines := challengingFront(t)
			f.cfg.Tunnels.lasting, f.cfg.Tunnels.bridge, f.cfg.Tunnels.mode = c.lasting, c.bridge, c.mode
			for range 2 {
				askForTunnel(f, c.host, c.password, c.userAgent)
				time.Sleep(2 * answerTime)
			}
			if len(lines) != 1 {
				t.Fatalf("%+v: %d lines", c, len(lines))
			}
			if line := <-lines; !strings.Contains(line, c.host+" failed (407)") || !strings.Contains(line, c.remedy) || strings.Contains(line, "private") {
				t.Errorf("%+v: %s", c, line)
			}
		})
	}
}

func TestAnAnsweredChallengeIsNoFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, lines := challengingFront(t)
		askForTunnel(f, "bound.test", "", "")
		time.Sleep(answerTime / 2)
		askForTunnel(f, "bound.test", "KEY", "")
		if time.Sleep(2 * answerTime); len(lines) > 0 {
			t.Error(<-lines)
		}
	})
}

func TestAClosingFrontReportsItsChallenges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, lines := challengingFront(t)
		for i := range 2 * maxChallenges {
			askForTunnel(f, fmt.Sprint("host", i, ".test"), "", "")
		}
		if n := len(f.challenges.pending); n != maxChallenges {
			t.Errorf("%d are pending", n)
		}
		closed := bufconn.Listen(1)
		_ = closed.Close()
		if _ = f.Serve(t.Context(), closed); len(lines) != maxFailures+1 {
			t.Errorf("%d lines", len(lines))
		}
	})
}
