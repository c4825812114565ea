package run

import (
	"strings"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
)

func TestPresetNotes(t *testing.T) {
	for _, c := range []struct {
		service, want string
		proxy         devproject.ProxyMode
	}{
		{"stripe", "", devproject.ProxyOn},
		{"groq", "", devproject.ProxyOn},
		{"groq", "--proxy if you use @ai-sdk/groq", devproject.ProxyOff},
		{"openai", "stream_usage=True", devproject.ProxyOn},
		{"openai", "or OpenAI's Realtime clients for Node", devproject.ProxyOff},
		{"postmark", "`hexrd put MY_KEY --broker none`", devproject.ProxyOn},
		{"postmark", "`hexrd put MY_KEY --broker none`", devproject.ProxyOnly},
		{"openai", "", devproject.ProxyOnly},
		{"gemini", "", devproject.ProxyOnly},
	} {
		r, isOurs := run{proxy: c.proxy}, func(string) bool { return c.proxy.SetsBaseURLs() }
		got := strings.Join(r.presetNotes([]*hexrv1.SecretInfo{{Path: "MY_KEY", Binding: &hexrv1.Binding{Service: c.service}}}, isOurs), "\n")
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
