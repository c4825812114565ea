package ui

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

func TestOnlyOurOwnBackticksBecomeCode(t *testing.T) {
	t.Parallel()
	const bot = "/agent/acme/bot/main"
	c := testcluster.Start(t, 1)
	labeled := client.PutOptions{Metadata: map[string]string{"note": "run `this`"}}
	if _, err := c.Client(bot).Put(t.Context(), "AWS_SECRET_ACCESS_KEY", []byte(secretValue), labeled); err != nil {
		t.Fatal(err)
	}
	v := visit(t, open(t, Config{Client: client.Config{Addrs: c.Addresses(), Socket: c.Socket(bot, time.Hour)}}))
	for page, want := range map[string]string{
		"secrets":                           "<code>hexrd cloud put</code>",
		"activity/999999":                   "<code>hexrd audit query</code>",
		"secret?path=AWS_SECRET_ACCESS_KEY": "run `this`",
	} {
		if _, body := v.get(page); !strings.Contains(body, want) || strings.Count(body, "`") != strings.Count(want, "`") {
			t.Errorf("%s: want %s, and no other backtick, in:\n%s", page, want, body)
		}
	}
}

func TestMessagesAreEscaped(t *testing.T) {
	for message, want := range map[string]string{
		"<b> `</code><i>`": "&lt;b&gt; <code>&lt;/code&gt;&lt;i&gt;</code>",
		"a`<b>: run `c`":   "a`&lt;b&gt;: run `c`",
	} {
		var got strings.Builder
		if err := templates()["error"].ExecuteTemplate(&got, "message", errors.New(message)); err != nil || got.String() != want {
			t.Errorf("got %q, %v; want %q", got.String(), err, want)
		}
	}
}
