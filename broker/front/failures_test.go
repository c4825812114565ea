package front

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hexrdev/hexrd/broker/internal/postgres"
	"github.com/hexrdev/hexrd/broker/internal/relay"
	"github.com/hexrdev/hexrd/broker/wire"
)

func TestAbortedRequestIsNoFailure(t *testing.T) {
	t.Parallel()
	ctx, abort := context.WithCancel(t.Context())
	defer abort()
	New(Config{
		Dial:   func(context.Context) (net.Conn, error) { abort(); return nil, net.ErrClosed },
		Failed: func(line string) { t.Error(line) },
	}).forward(httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, "GET", "/", nil), "/api.openai.com/v1", viaProxy)
}

func TestFailuresAreBoundedForEachReason(t *testing.T) {
	lines := make(reportedLines, 200)
	f := New(Config{Failed: lines.add}).failures
	for i := range 100 {
		f.note(fmt.Sprint("host", i), "OTHER_HOST", "denied")
	}
	f.note("ann:password@host", "URL", "two\nlines")
	if len(lines) != maxFailures+2 {
		t.Fatalf("%d lines", len(lines))
	}
	for len(lines) > 0 {
		if line := <-lines; strings.Contains(line, "password") || strings.Contains(line, "\n") {
			t.Error(line)
		}
	}
}

func TestOnlyOutagesAreReportedAgain(t *testing.T) {
	routes := map[string]func(*failures, error){
		"the front": func(f *failures, err error) { f.refuse(t.Context(), httptest.NewRecorder(), "api.openai.com", err) },
		"the broker": func(f *failures, err error) {
			w := httptest.NewRecorder()
			wire.WriteError(w, err)
			f.noteRefusal(httptest.NewRequest("GET", "/", nil), "api.openai.com", &http.Response{StatusCode: w.Code, Header: w.Header(), Body: io.NopCloser(w.Body)})
		},
		"a database login": func(f *failures, err error) {
			var refusal bytes.Buffer
			postgres.WriteError(&refusal, err)
			f.noteDatabase("hexr~db", refusal.Bytes())
		},
	}
	for name, fail := range routes {
		for err, want := range map[error]int{errNoBroker: 20, relay.ErrBrokenOff: 20, wire.ErrTooManySecrets: 1} {
			synctest.Test(t, func(t *testing.T) {
				lines := 0
				f := New(Config{Failed: func(string) { lines++ }}).failures
				for range 120 {
					fail(f, err)
					time.Sleep(10 * time.Second)
				}
				if lines != want {
					t.Errorf("%s: %d lines in 20 minutes for %v", name, lines, err)
				}
			})
		}
	}
}

type reportedLines chan string

func (lines reportedLines) add(line string) { lines <- line }
