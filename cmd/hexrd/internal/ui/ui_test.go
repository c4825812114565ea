package ui

import (
	"context"
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/presets"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

const (
	secretValue = "sk-not-for-pages-7291"
	botScope    = "spiffe://hexr.cloud/agent/acme/bot/*"
)

// clients gives clients with the identities of a cluster.
type clients interface {
	Client(id string, nodes ...string) *client.Client
}

// fill stores secrets of the tenant acme, which two of its agents then read.
func fill(t *testing.T, c clients) {
	t.Helper()
	openai, _ := presets.FindPublic("openai")
	month := 30 * 24 * time.Hour
	provisioner := c.Client("/hexr/provisioner/acme/ann")
	for path, o := range map[string]client.PutOptions{
		"api-keys/openai":    {Scope: "spiffe://hexr.cloud/agent/acme/researcher/*", Binding: openai.Binding()},
		"api-keys/search":    {Scope: "spiffe://hexr.cloud/agent/acme/researcher/*", Rotation: &month},
		"api-keys/stripe":    {Scope: "spiffe://hexr.cloud/agent/acme/billing/*"},
		"warehouse/password": {Scope: "spiffe://hexr.cloud/agent/acme/*", Rotation: &month, Metadata: map[string]string{"owner": "data team"}},
	} {
		if _, err := provisioner.Put(t.Context(), path, []byte(secretValue), o); err != nil {
			t.Fatal(err)
		}
	}
	for agent, paths := range map[string][]string{
		"/agent/acme/researcher/main": {"api-keys/search", "warehouse/password", "api-keys/search"},
		"/agent/acme/summariser/main": {"warehouse/password", "api-keys/stripe"},
	} {
		bot := c.Client(agent)
		for _, path := range paths {
			_, _ = bot.Get(t.Context(), path) // one of them is refused
		}
	}
}

// open opens a page, which ends with the test.
func open(t *testing.T, cfg Config) *Server {
	t.Helper()
	s, err := Open(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

// visitor is a browser without JavaScript.
type visitor struct {
	t    *testing.T
	http *http.Client
	base string
}

func visit(t *testing.T, s *Server) *visitor {
	t.Helper()
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	v := &visitor{t: t, http: &http.Client{Jar: jar}}
	v.base, _, _ = strings.Cut(s.Address(), "?")
	if status, _ := v.get("?" + tokenParam + "=" + s.guard.token); status != http.StatusOK {
		t.Fatalf("the address answers %d", status)
	}
	return v
}

func (v *visitor) get(page string) (int, string) {
	v.t.Helper()
	resp, err := v.http.Get(v.base + page)
	return v.answer(resp, err)
}

func (v *visitor) post(page string, form url.Values) (int, string) {
	v.t.Helper()
	resp, err := v.http.PostForm(v.base+page, form)
	return v.answer(resp, err)
}

var hiddenField = regexp.MustCompile(`<input type="hidden" name="(\w+)" value="([^"]*)">`)

// form loads a page, and returns its first form that can send to action. The other fields are pairs of a name and a value.
func (v *visitor) form(page, action string, fields ...string) url.Values {
	v.t.Helper()
	_, body := v.get(page)
	for _, text := range strings.Split(body, "<form ") {
		if text, _, _ = strings.Cut(text, "</form>"); strings.Contains(text, `action="`+action+`"`) {
			form := url.Values{}
			for _, field := range hiddenField.FindAllStringSubmatch(text, -1) {
				form.Set(field[1], html.UnescapeString(field[2]))
			}
			for pair := range slices.Chunk(fields, 2) {
				form.Set(pair[0], pair[1])
			}
			return form
		}
	}
	v.t.Fatalf("%s has no form for %s:\n%s", page, action, body)
	return nil
}

// send posts a form. The next page must have the text want.
func (v *visitor) send(action string, form url.Values, want string) {
	v.t.Helper()
	if _, body := v.post(action, form); !strings.Contains(html.UnescapeString(body), want) {
		v.t.Errorf("%s does not answer %q:\n%s", action, want, body)
	}
}

// submit fills in a page's form, and sends it.
func (v *visitor) submit(page, action, want string, fields ...string) {
	v.t.Helper()
	v.send(action, v.form(page, action, fields...), want)
}

func (v *visitor) answer(resp *http.Response, err error) (int, string) {
	v.t.Helper()
	if err != nil {
		v.t.Fatal(err)
	}
	body, err := io.ReadAll(resp.Body)
	_ = resp.Body.Close()
	if err != nil {
		v.t.Fatal(err)
	}
	if strings.Contains(string(body), secretValue) {
		v.t.Errorf("%s holds a value", resp.Request.URL.Path)
	}
	return resp.StatusCode, string(body)
}

// TestEachSeesItsOwn: a page shows what the viewer's class may see, and says what it may not.
func TestEachSeesItsOwn(t *testing.T) {
	t.Parallel()
	cluster := testcluster.Start(t, 1)
	fill(t, cluster)
	for id, want := range map[string]map[string][]string{
		"/hexr/operator/ann": {
			"": {"n1 is the leader"}, "activity": {"acme/researcher", "api-keys/stripe"}, "secrets?tenant=acme": {"warehouse/password"},
		},
		"/hexr/auditor/ben": {
			"": {"n1 is the leader"}, "activity": {"acme/researcher"}, "activity?last=2000d": {"acme/researcher"}, "secrets?tenant=acme": {"You are an auditor"},
		},
		"/hexr/provisioner/acme/ann": {
			"": {"n1 is the leader"}, "activity": {"Only operators and auditors"}, "secrets?agent=researcher": {"warehouse/password", "api-keys/openai", "New secret"},
		},
		"/hexr/provisioner/other/eve": {"secrets?tenant=acme": {"No shared secrets."}},
		"/agent/acme/researcher/main": {
			"": {"n1 is the leader"}, "activity": {"An agent sees its own accesses"}, "secrets": {"warehouse/password", "api-keys/openai"},
		},
	} {
		t.Run(id, func(t *testing.T) {
			c := cluster.In(t)
			s := open(t, Config{Client: client.Config{Addrs: c.Addresses(), Socket: c.Socket(id, time.Hour)}})
			v := visit(t, s)
			for page, texts := range want {
				testcluster.Until(t, "the page "+page, func() bool { // the feed reads the accesses in the background
					status, body := v.get(page)
					for _, text := range texts {
						if status != http.StatusOK || !strings.Contains(body, text) {
							return false
						}
					}
					return true
				})
			}
		})
	}
}

// TestAccessIsProved: the proof that the page gives holds without the page.
func TestAccessIsProved(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	v := visit(t, open(t, Config{Client: client.Config{Addrs: c.Addresses(), Socket: c.Socket("/hexr/auditor/ben", time.Hour)}}))
	log, err := c.Operator.AuditCheckpoint(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	_, text := v.get("activity/2/proof")
	if row, _, err := audit.VerifyProof([]byte(text), log.GetKey(), audit.Witnesses{}); err != nil || row.Index != 2 {
		t.Errorf("it proves row %d: %v\n%s", row.Index, err, text)
	}
}

// TestSecretIsLookedAfter: a provisioner puts, rotates, deletes and brings back, and an agent gets what it stored.
func TestSecretIsLookedAfter(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	s := open(t, Config{Client: client.Config{Addrs: c.Addresses(), Socket: c.Socket("/hexr/provisioner/acme/ann", time.Hour)}})
	v, bot := visit(t, s), c.Client("/agent/acme/bot/main")
	page, pem := secretPage("crm/key", botScope), "-----BEGIN-----\n"+secretValue+"\n"
	for _, step := range []struct {
		page, change, says, reads string
		fields                    []string
	}{
		{"secrets", "put", "Stored. Agents read it.", pem, []string{"path", " crm/key", "agent", "bot", "value", strings.ReplaceAll(pem, "\n", "\r\n")}},
		{"secrets", "put", "Path: a secret with this path already exists", pem, []string{"path", "crm/key", "agent", "bot", "value", "another"}},
		{page, "rotate", "Value: it is empty", pem, nil},
		{page, "rotate", "Rotated.", "second", []string{"value", "second\r\n"}},
		{page, "delete", "Deleted.", "", nil},
		{page, "undelete", "Restored.", "second", nil},
		{page, "rotate", `name="version"><option value="2">`, "wrong", []string{"value", "wrong"}},
		{page, "rollback", "Earlier version: choose one", "wrong", []string{"version", "two"}},
		{page, "rollback", "Rolled back.", "second", []string{"version", "2"}},
	} {
		v.submit(step.page, "secret/"+step.change, step.says, step.fields...)
		if got, err := bot.Get(t.Context(), "crm/key"); (err != nil) != (step.reads == "") || err == nil && got.Text() != step.reads {
			t.Errorf("after %q, the agent reads something else: %v", step.says, err)
		}
	}
}

// TestServiceKeyIsNotRandomised: no service would accept a random key, and nobody can read the brokered one back.
func TestServiceKeyIsNotRandomised(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	fill(t, c)
	v := visit(t, open(t, Config{Client: client.Config{Addrs: c.Addresses(), Socket: c.Socket("/hexr/provisioner/acme/ann", time.Hour)}}))
	for path, want := range map[string]bool{"api-keys/openai": false, "api-keys/search": true} {
		_, body := v.get("secret?" + url.Values{"path": {path}, "scope": {"spiffe://hexr.cloud/agent/acme/researcher/*"}}.Encode())
		if !strings.Contains(body, "Rotate to this value") || strings.Contains(body, "Rotate to a random value") != want {
			t.Errorf("the page of %s:\n%s", path, body)
		}
	}
}

// TestLabelsAreSpelledOut: an agent writes its labels, and people read them beside what the cluster says of the secret.
func TestLabelsAreSpelledOut(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	put, err := c.Client("/agent/acme/bot/main").Put(t.Context(), "k", []byte(secretValue), client.PutOptions{Metadata: map[string]string{"For\u200b": "\u202eemca"}})
	if err != nil {
		t.Fatal(err)
	}
	v := visit(t, open(t, Config{Client: client.Config{Addrs: c.Addresses(), Socket: c.Socket("/hexr/operator/ann", time.Hour)}}))
	_, body := v.get("secret?" + url.Values{"path": {"k"}, "scope": {put.GetScope()}}.Encode())
	if want := `<dt>Label For\u200b</dt><dd>\u202eemca</dd>`; !strings.Contains(body, want) {
		t.Errorf("the page lacks %s:\n%s", want, body)
	}
}

// TestIdlePageKeepsItsPort: a person comes back to an old tab, and pastes a key. No other user may be listening there.
func TestIdlePageKeepsItsPort(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	s := open(t, Config{Client: client.Config{Addrs: c.Addresses(), Socket: c.Socket("/hexr/provisioner/acme/ann", time.Hour)}, Idle: time.Millisecond})
	v := visit(t, s)
	ctx, interrupt := context.WithCancel(t.Context())
	err := s.Wait(ctx, func() {
		if status, _ := v.post("secret/rotate", url.Values{"value": {secretValue}}); status != http.StatusGone {
			t.Errorf("the old tab gets %d", status)
		}
		time.AfterFunc(100*time.Millisecond, interrupt)
	})
	if err != nil || ctx.Err() == nil {
		t.Errorf("the command would give up its port before Ctrl-C: %v", err)
	}
}
