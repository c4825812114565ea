package broker

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/internal/testpace"
)

func TestFrontReportsUnreplacedPlaceholders(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	s, reports := newStage(t), make(chan string, 10)
	front := s.startFront(t, agentPath, front.Config{Unreplaced: func(path, host string) { reports <- path + " " + host }})
	for _, c := range []struct{ url, body, want string }{
		{"/api.openai.com/v1/chat", `{}`, ""},
		{"/api.openai.com/v1/chat", `{"key": "hexr~a~b~~role"}` + strings.Repeat(" ", 2<<20), "a/b api.openai.com"},
		{"/api.openai.com/v1/hexr~a/chat", `{}`, "a api.openai.com"},
		{"/api.other.com/refused", `{"key": "hexr~a"}`, ""},
	} {
		send(t, request(t, http.MethodPost, front+c.url, c.body))
		var got string
		for len(reports) > 0 {
			got += <-reports
		}
		if got != c.want {
			t.Errorf("%s %.30s: reported %q, want %q", c.url, c.body, got, c.want)
		}
		if slices.ContainsFunc(s.services.take(), func(r seen) bool { return r.Body != c.body }) {
			t.Errorf("%s %.30s: the service got another body", c.url, c.body)
		}
	}
}
