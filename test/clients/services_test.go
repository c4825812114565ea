//go:build clients

package clients

import (
	"io"
	"maps"
	"net/http"
	"net/http/cgi"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/net/websocket"

	"github.com/hexrdev/hexrd/internal/dev"
)

const gemini = "generativelanguage.googleapis.com"

// keyVariables has the variable with each host's key. Some are aliases, on purpose.
var keyVariables = map[string]string{
	"api.openai.com": "OPENAI_API_KEY", "api.anthropic.com": "ANTHROPIC_API_KEY", gemini: "GEMINI_API_KEY",
	"api.github.com": "GITHUB_PERSONAL_ACCESS_TOKEN", "github.com": "GITHUB_PERSONAL_ACCESS_TOKEN", "gitlab.com": "GITLAB_TOKEN",
	"api.stripe.com": "STRIPE_SECRET_KEY", "files.stripe.com": "STRIPE_SECRET_KEY",
	"huggingface.co": "HF_TOKEN", "api.tavily.com": "TAVILY_API_KEY", "openrouter.ai": "OPENROUTER_API_KEY",
	"api.x.ai": "XAI_API_KEY", "us.api.x.ai": "XAI_API_KEY", "us-east-1.api.x.ai": "XAI_API_KEY", "eu-west-1.api.x.ai": "XAI_API_KEY",
	bedrock: "AWS_BEARER_TOKEN_BEDROCK", "api.deepgram.com": "DEEPGRAM_API_KEY",
}

func keyOf(variable string) string { return "real-key-" + variable }

// answers are JSON responses, by ServeMux pattern.
var answers = map[string]string{
	"POST api.openai.com/v1/responses": `{"id": "r", "created_at": 1, "model": "m", "usage": {"input_tokens": 1, "output_tokens": 1},
		"output": [{"type": "message", "role": "assistant", "id": "m", "content": [{"type": "output_text", "text": "hello", "annotations": []}]}]}`,
	"POST api.openai.com/v1/traces/ingest": `{}`,

	"POST api.anthropic.com/v1/messages": `{"type": "message", "role": "assistant", "stop_reason": "end_turn",
		"content": [{"type": "text", "text": "hello"}], "usage": {"input_tokens": 1, "output_tokens": 1}}`,
	"GET api.anthropic.com/v1/messages/batches/b":         `{"results_url": "https://api.anthropic.com/v1/messages/batches/b/results"}`,
	"GET api.anthropic.com/v1/messages/batches/b/results": `{"custom_id": "hello"}`,

	"POST " + gemini + "/{version}/models/m:generateContent": `{"candidates": [{"content": {"parts": [{"text": "hello"}]}}]}`,

	"GET api.github.com/user":                    `{"login": "ann"}`,
	"POST api.tavily.com/search":                 `{"answer": "hello"}`,
	"POST openrouter.ai/api/v1/chat/completions": `{"choices": [{"message": {"content": "hello"}}]}`,
	"GET api.stripe.com/v2/core/events":          `{"data": [], "next_page_url": null}`,
	"POST files.stripe.com/v1/files":             `{"object": "file", "id": "hello"}`,

	"GET gitlab.com/api/v4/projects/1/repository/files/main.py": `{"file_path": "main.py", "content": "aGVsbG8="}`,

	"GET huggingface.co/api/models/acme/m":                  `{"id": "acme/m"}`,
	"GET huggingface.co/api/models/acme/m/tree/main":        `[{"type": "file", "path": "data", "size": 15, "oid": "0"}]`,
	"POST huggingface.co/api/models/acme/m/paths-info/main": `[{"type": "file", "path": "data", "size": 15, "oid": "0"}]`,
}

// services stand in for the hosts of keyVariables. They fail the test if a request lacks its host's real key.
type services struct {
	brokerEnv []string // leads a broker to them
	repos     string   // the directory of the git repositories
	seen      sync.Map // host and path of each request, as sent
}

func startServices(t *testing.T) *services {
	s := &services{repos: t.TempDir()}
	routes := s.routes(t)
	server, err := dev.ServeHTTPS(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if got := sentKey(r); got != keyOf(keyVariables[r.Host]) {
			t.Errorf("%s%s got the key %q", r.Host, r.URL.Path, got)
		}
		s.seen.Store(r.Host+r.URL.EscapedPath(), true)
		routes.ServeHTTP(w, r)
	}), slices.Collect(maps.Keys(keyVariables))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Close() })
	var hosts []string
	for host := range keyVariables {
		hosts = append(hosts, host+":443="+server.Address)
	}
	ca := filepath.Join(t.TempDir(), "ca.pem")
	write(t, ca, string(server.Certificate))
	s.brokerEnv = []string{"HEXRD_CONNECT_TO=" + strings.Join(hosts, ","), "HEXRD_PRIVATE=127.0.0.1/32", "HEXRD_UPSTREAM_CA=" + ca}
	return s
}

// sentKey reads the key from where the real service expects it.
func sentKey(r *http.Request) string {
	switch {
	case strings.Contains(r.URL.Path, ".git/"):
		_, password, _ := r.BasicAuth()
		return password
	case r.Host == "gitlab.com":
		return r.Header.Get("Private-Token")
	case r.Host == "api.anthropic.com":
		return r.Header.Get("X-Api-Key")
	case r.Host == "api.deepgram.com":
		return strings.TrimPrefix(r.Header.Get("Authorization"), "Token ")
	case r.Host == gemini:
		return r.Header.Get("X-Goog-Api-Key")
	}
	return strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
}

func (s *services) routes(t *testing.T) *http.ServeMux {
	mux := http.NewServeMux()
	routeHTTP2(mux)
	for pattern, body := range answers {
		mux.Handle(pattern, answer(body, http.Header{"Content-Type": {"application/json"}}))
	}
	mux.Handle("POST api.openai.com/v1/chat/completions", answer(`data: {"choices": [{"delta": {"content": "hello"}}]}`+"\n\ndata: [DONE]\n\n",
		http.Header{"Content-Type": {"text/event-stream"}}))
	mux.Handle("POST "+gemini+"/upload/v1beta/files", answer(`{"file": {"name": "hello"}}`,
		http.Header{"X-Goog-Upload-Url": {"https://" + gemini + "/upload/v1beta/files?upload_id=1"}, "X-Goog-Upload-Status": {"final"}}))
	mux.HandleFunc("GET huggingface.co/acme/m/resolve/main/data", func(w http.ResponseWriter, r *http.Request) {
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader("wronghellowrong"))
	})
	mux.Handle("GET "+gemini+"/ws/", websocket.Server{Handler: func(c *websocket.Conn) {
		var setup string
		_ = websocket.Message.Receive(c, &setup)
		_ = websocket.Message.Send(c, `{"setupComplete": {}}`)
		_ = websocket.Message.Send(c, `{"serverContent": {"modelTurn": {"parts": [{"text": "hello"}]}, "turnComplete": true}}`)
		_, _ = io.Copy(io.Discard, c)
	}})
	mux.Handle("GET api.openai.com/v1/realtime", greet(`{"type": "session.created", "session": {"id": "hello"}}`))
	mux.Handle("GET api.deepgram.com/v1/listen", greet(`{"type": "Results", "channel": {"alternatives": [{"transcript": "hello"}]}}`))
	git, err := exec.LookPath("git")
	if err != nil {
		t.Fatal(err)
	}
	backend := &cgi.Handler{Path: git, Args: []string{"http-backend"}, Env: []string{"GIT_PROJECT_ROOT=" + s.repos, "GIT_HTTP_EXPORT_ALL=1", "REMOTE_USER=ann"}}
	mux.HandleFunc("/acme/", func(w http.ResponseWriter, r *http.Request) {
		r.TransferEncoding = nil // package cgi refuses the chunked body of a large push, which git can read
		_ = http.NewResponseController(w).EnableFullDuplex()
		backend.ServeHTTP(w, r)
	})
	return mux
}

func answer(body string, header http.Header) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		maps.Copy(w.Header(), header)
		_, _ = io.WriteString(w, body)
	}
}

// greet serves WebSockets that get one message.
func greet(message string) http.Handler {
	return websocket.Server{Handler: func(c *websocket.Conn) {
		_ = websocket.Message.Send(c, message)
		_, _ = io.Copy(io.Discard, c)
		_ = c.Close()
	}}
}
