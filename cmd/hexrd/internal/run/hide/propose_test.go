package hide

import (
	"cmp"
	"encoding/base64"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/websocket"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm/binding"
	"github.com/hexrdev/hexrd/internal/presets"
	"github.com/hexrdev/hexrd/internal/testpace"
)

const (
	bearer = "\nAuthorization: Bearer " + value
	toA    = "--to https://a.test"
	then   = "\n---\n" // between requests
)

func basic(user, password string) string {
	return "\nAuthorization: Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+password))
}

func TestProposals(t *testing.T) {
	t.Parallel()
	escaped := strings.ReplaceAll(url.QueryEscape(value), "~", "%7E")
	for name, c := range map[string]struct{ key, value, requests, flags, says string }{
		"bearer":           {requests: "a.test/v1" + bearer, flags: toA, says: "--yes A_KEY=a.test"},
		"header and port":  {requests: "a.test:8443/\nX-Key: Token " + value, flags: toA + ":8443 --header 'X-Key: Token {}'"},
		"basic":            {requests: "a.test/" + basic("o'neil", value), flags: toA + ` --basic 'o'\''neil'`},
		"escaped query":    {requests: "a.test/?q=1&appid=" + escaped, flags: toA + " --query appid"},
		"also bearer":      {requests: "a.test/\nApikey: " + value + bearer, flags: toA + " --header 'Apikey: {}' --also-bearer"},
		"two positions":    {requests: "a.test/bot" + value + "/me" + then + "a.test/file/bot" + escaped + "/1", flags: toA + " " + toA + "/file --path 'bot{}'"},
		"webhook":          {key: "A_WEBHOOK_URL", value: "https://a.test/T1/" + value, requests: "a.test/T1/" + value, flags: toA + "/T1 --path '{}'"},
		"a place per host": {requests: "a.test/" + bearer + then + "b.test/?k=" + escaped, flags: noFlags, says: "https://b.test  ?k={}"},
		"library's name":   {requests: "a.test/\nSdk_name: c" + bearer, flags: toA},
		"account header":   {requests: "a.test/\nApp_id: 1\nApp_key: " + value, flags: toA + " --header 'App_key: {}'"},

		"local use is invisible": {key: "TWILIO_AUTH_TOKEN", requests: "a.test/" + bearer, flags: toA, says: "--broker none"},
		"signing name":           {key: "JWT_SECRET_KEY", requests: "a.test/" + bearer, says: "its name suggests"},
		"for browsers":           {key: "VITE_OPENAI_API_KEY", requests: "a.test/" + bearer, says: "gives it to browsers"},
		"a service's secret key": {key: "ACME_SECRET_KEY", requests: "a.test/" + bearer, flags: toA},

		"crash report":         {requests: "b.test/\nContent-Encoding: gzip\n\n" + compress("gzip", value), says: "sent to b.test in a request body"},
		"crash report and use": {requests: "a.test/" + bearer + then + "b.test/\n\n" + value, flags: toA, says: "If that is a leak, rotate it"},
		"telemetry header":     {requests: "b.test/\nBaggage: key=" + escaped, says: "in a longer Baggage header"},
		"telemetry query":      {requests: "b.test/?log=" + escaped + "+failed", says: "in a longer query parameter"},
		"only refused":         {requests: "a.test/404" + bearer + then + "b.test/401" + bearer + then + "b.test/403" + bearer, flags: toA, says: "b.test is left out"},
		"also in a body":       {requests: "a.test/" + bearer + then + "a.test/\n\ntoken=" + escaped, says: "also gets it in a request body"},
		"unscanned body":       {requests: "b.test/\nContent-Encoding: br\n\nxyz", says: "could not search all request bodies for b.test"},

		"another host's form":   {requests: "a.test/" + bearer + then + "b.test/\n\nx=1&apikey=" + escaped, says: "b.test seems to need it in a request body"},
		"another host's JSON":   {requests: "a.test/" + bearer + then + "b.test/\n\n" + `{"api_key": "` + value + `"}`, says: "b.test seems to need it"},
		"another host's header": {requests: "a.test/" + bearer + then + "b.test/\nAuthorization: Token token=" + value, says: "b.test seems to need it"},
		"token amid a webhook":  {value: "https://a.test/" + value + "/incoming-notifications", requests: "a.test/" + value + "/incoming-notifications", says: "may be secret"},
		"webhook ends in words": {value: "https://a.test/x7Yq/incoming-notifications", requests: "a.test/x7Yq/incoming-notifications", says: "does not look like its key"},
		"after a short secret":  {requests: "a.test/" + short + "/" + value, says: "after another secret"},
		"secret as a scheme":    {requests: "a.test/\nX-Key: " + short + " " + value, says: "after another secret"},
		"secret in a user":      {requests: "a.test/" + basic(other+"/token", value), says: "after another secret"},
		"secret in the path":    {requests: "a.test/" + other + bearer, says: "Z_KEY in the path, which the audit"},

		"a user's token":         {requests: "a.test/\nApikey: " + value + bearer + then + "a.test/\nAuthorization: Bearer ann\nApikey: " + value, says: "different Authorization header"},
		"beside a placeholder":   {requests: "a.test/\nX-Key: hexr~B" + bearer, says: "another placeholder"},
		"basic user":             {requests: "a.test/" + basic(value, other), says: "as a Basic user name"},
		"two places":             {requests: "a.test/" + bearer + then + "a.test/?key=" + escaped, says: "in several places"},
		"after another secret":   {requests: "a.test/" + other + "/" + value, says: "after another secret"},
		"part of a URL":          {value: "https://ann:" + value + "@a.test", requests: "a.test/" + basic("ann", value), says: "only a part of it"},
		"a URL that is refused":  {requests: "a.test/?a=1;2" + bearer, says: "the broker refuses"},
		"host from the suffix":   {value: value + "-us21", requests: "us21.a.test/" + bearer + "-us21", says: "derive its host"},
		"plan from the suffix":   {value: value + ":fx", requests: "a.test/" + bearer + ":fx", says: "derive its host"},
		"host from the prefix":   {value: "key_us21_" + value, requests: "us21.a.test/?k=key_us21_" + escaped, flags: "--to https://us21.a.test --query k"},
		"short":                  {value: value[:19], requests: "a.test/\nX-Key: " + value[:19], says: "shorter than 20"},
		"client ignores proxies": {requests: "a.test/", says: "may ignore HTTPS_PROXY"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := watch(t, &hexrv1.SecretInfo{Path: cmp.Or(c.key, "A_KEY")}, cmp.Or(c.value, value), loopback)
			for request := range strings.SplitSeq(c.requests, then) {
				w.send(w.trusting, request)
			}
			w.expect(c.flags, c.says)
		})
	}
}

func TestPlaceholderAtANewPosition(t *testing.T) {
	t.Parallel()
	bound := &hexrv1.Binding{Lead: "12:ab", Targets: []*hexrv1.Target{{Host: "a.test", Place: hexrv1.Place_PATH, Before: "bot"}}}
	w := watch(t, &hexrv1.SecretInfo{Path: "A_KEY", Binding: bound}, "", loopback)
	w.send(w.trusting, "a.test/bot12:abhexr~A_KEY/me")
	w.send(w.trusting, "a.test/file/bot12%3Aabhexr%7EA_KEY/1")
	w.send(w.trusting, "b.test/bot12:abhexr~A_KEY_2")
	w.expect(toA+" "+toA+"/file --path 'bot{}'", "enter the value again")
}

func TestPlaceholderAtABoundHost(t *testing.T) {
	t.Parallel()
	bound := &hexrv1.Binding{Targets: []*hexrv1.Target{{Host: "a.test", Place: hexrv1.Place_BASIC, Name: "ann"}}}
	for request, says := range map[string]string{
		"a.test/":                              "hidden, but never seen",
		"a.test/\nX-Key: hexr~A_KEY":           "X-Key: {}  is what the program sends, but its binding has another place",
		"a.test/" + basic(other, "hexr~A_KEY"): "has another user",
		"a.test/\n\nkey=hexr~A_KEY":            "gets a placeholder in a request body",
	} {
		w := watch(t, &hexrv1.SecretInfo{Path: "A_KEY", Binding: bound}, "", loopback)
		w.send(w.trusting, request)
		w.expect("", says)
	}
}

func TestRequestToABaseURL(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	w := watchValue(t)
	w.send(w.trusting, "a.test/"+bearer)
	resp, err := http.Get("http://" + w.front + "/KEY/b.test/v1?key=hexr~B&gateway=" + value)
	if err != nil {
		t.Fatal(err)
	}
	_ = resp.Body.Close()
	w.expect("", "b.test gets it in a request that the broker refuses")
}

func TestKeyInAWebSocket(t *testing.T) {
	t.Parallel()
	w := watchValue(t)
	w.send(w.trusting, "a.test/"+bearer)
	socket := must(websocket.NewClient(must(websocket.NewConfig("wss://b.test/", "https://b.test")), w.connect("b.test", w.trusting)))
	must(io.WriteString(socket, value))
	if got := must(io.ReadAll(io.LimitReader(socket, int64(len(value))))); string(got) != value {
		t.Errorf("the service got %q", got)
	}
	w.expect("", "b.test gets it in a WebSocket message") // while the socket is open
}

func TestPinnedCAs(t *testing.T) {
	t.Parallel()
	w := watchValue(t)
	w.send(w.trusting, "a.test/"+bearer)
	conn := w.connect("a.test", w.pinned)
	if conn.Handshake() == nil {
		t.Fatal("the first connection was not intercepted")
	}
	_, _ = io.Copy(io.Discard, conn.NetConn()) // until the front has noticed
	w.send(w.pinned, "a.test/"+bearer)
	w.expect("", "no key can be hidden for a.test: a client rejected")
}

func TestClientWithoutProxyPassword(t *testing.T) {
	t.Parallel()
	w := watchValue(t)
	w.proxyUser = nil
	w.send(w.trusting, "b.test/"+bearer)
	if resp, err := w.transport(w.trusting).RoundTrip(must(http.NewRequest("GET", "https://a.test", nil))); err == nil {
		_ = resp.Body.Close()
		t.Error("a.test is not keyless, but was reached")
	}
	w.expect("", "no key can be hidden for b.test: a client sends no proxy password")
	w.expect("", "cannot reach a.test with --proxy")
}

func TestGRPCPassesUnread(t *testing.T) {
	t.Parallel()
	w := watchValue(t)
	if err := w.connect("a.test", w.pinned, "grpc-exp", "h2").Handshake(); err != nil {
		t.Fatal(err)
	}
	w.send(w.trusting, "a.test/"+bearer)
	w.expect("", "no key can be hidden for a.test: a client uses gRPC")
}

func TestHostThatTheBrokerCannotReach(t *testing.T) {
	t.Parallel()
	w := watch(t, &hexrv1.SecretInfo{Path: "A_KEY"}, value, "127.0.0.2/32")
	w.send(w.pinned, "a.test/"+bearer)
	w.expect("", "resolves to a private address")
}

func TestGatewayFitsBesideAPreset(t *testing.T) {
	t.Parallel()
	for _, service := range presets.All {
		k := &key{SecretInfo: &hexrv1.SecretInfo{Binding: service.Binding()}}
		last := service.Targets[len(service.Targets)-1]
		o := &observer{uses: map[*key]map[string]*use{k: {last.GetHost(): {}}}}
		for _, added := range [][]*hexrv1.Target{{{Host: "a.test"}}, {{Host: "a.test"}, {Host: "b.test"}}} {
			offers := []offer{{targets: added}}
			got := putOptions(k, offers, o.surplus(k, offers)).Binding.GetTargets()
			keepsUsed := got[0] == service.Targets[0] && slices.Contains(got, last)
			if want := min(len(service.Targets)+len(added), binding.MaxTargets); len(got) != want || !keepsUsed {
				t.Errorf("%s with %d more: %v", service.Name, len(added), got)
			}
		}
	}
}
