package run

import (
	"strings"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

func TestPresetNotes(t *testing.T) {
	for _, c := range []struct {
		service, want string
		proxy         bool
	}{
		{"stripe", "", true},
		{"groq", "", true},
		{"groq", "--proxy if you use @ai-sdk/groq", false},
		{"openai", "stream_usage=True", true},
		{"postmark", "`hexrd put MY_KEY --broker none`", true},
	} {
		got := strings.Join(presetNotes([]*hexrv1.SecretInfo{{Path: "MY_KEY", Binding: &hexrv1.Binding{Service: c.service}}}, c.proxy), "\n")
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
