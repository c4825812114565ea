package hide

import (
	"cmp"
	"encoding/base64"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// answering gives every request the response "HEADER: VALUE\n\nBODY". It compresses if it may.
func answering(status int, text string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		head, body, _ := strings.Cut(text, "\n\n")
		for line := range strings.Lines(head) {
			name, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
			w.Header().Add(name, value)
		}
		if r.Header.Get("Accept-Encoding") == "gzip" {
			w.Header().Set("Content-Encoding", "gzip")
		}
		w.WriteHeader(cmp.Or(status, http.StatusOK))
		_, _ = io.WriteString(w, compress(w.Header().Get("Content-Encoding"), body))
	}
}

func TestCallsThatTheBrokerWouldChange(t *testing.T) {
	t.Parallel()
	const plain, inQuery = "a.test/" + bearer, toA + " --query k"
	list, encoded := "/list?k="+url.QueryEscape(value), base64.StdEncoding.EncodeToString([]byte("2,"+value))
	for name, c := range map[string]struct {
		method, value, requests string
		status                  int
		response, flags, says   string
	}{
		"next page":          {requests: "a.test" + list, response: "\n\n" + `{"next":"https:\/\/a.test\` + list + `\u0026page=2"}`, says: "in a link"},
		"link header":        {requests: "a.test" + list, response: "Link: <" + list + "&page=2>; rel=next", says: "in a link"},
		"link for a bearer":  {requests: plain, response: "\n\n" + strings.Repeat("x", 3*maxWord) + list, says: "in a link"},
		"redirect":           {requests: "a.test" + list, status: 302, response: "Location: /v2" + list, says: "in a redirect"},
		"cursor":             {requests: plain, response: "\n\n" + encoded, says: "an encoding of it"},
		"link without a key": {requests: "a.test" + list, status: 302, response: "Location: /v2\n\n/list?page=2", flags: inQuery},
		"echo":               {requests: "a.test" + list, response: "\n\n" + `{"url":"https://a.test` + list + `","k":"` + value + `"}`, flags: inQuery, says: "will see stars"},
		"error page":         {requests: "a.test" + list, status: 404, response: "\n\nNo " + list + ".", flags: inQuery},

		"login with the key":    {requests: plain + then + "a.test/\nCookie: sid=1", response: "Set-Cookie: sid=1", says: "a cookie that the program sends back"},
		"login for a subdomain": {requests: "us21." + plain + then + "a.test/\nCookie: sid=1", response: "Set-Cookie: sid=1; Domain=.a.test", says: "sends back"},
		"cookie beside the key": {requests: plain + "\nCookie: __cf_bm=1; sid={\"a\"}", says: "also gets a cookie"},
		"CDN cookie":            {requests: plain + then + plain + "\nCookie: __cf_bm=1; AWSALB=2", response: "Set-Cookie: __cf_bm=1", flags: toA},
		"ignored cookie":        {requests: plain + then + "b.test/\nCookie: sid=1", response: "Set-Cookie: sid=1", flags: toA},

		"always compresses":     {requests: plain, response: "Content-Encoding: gzip\n\nok", says: "COMPRESSED"},
		"insists on gzip":       {requests: plain, status: 406, says: "answers 406"},
		"compresses on request": {requests: plain, response: "\n\nok", flags: toA},

		"method override":    {requests: plain + "\nX-HTTP-Method-Override: PATCH", says: "X-Http-Method-Override header"},
		"idle override":      {requests: plain + "\nX-HTTP-Method-Override: GET", flags: toA},
		"override in query":  {requests: "a.test/?_method=PUT" + bearer, says: "query parameter _method"},
		"a user's address":   {requests: plain + "\nX-Forwarded-For: 192.0.2.1", says: "X-Forwarded-For header"},
		"underscore":         {requests: plain + "\nApi_version: 2\nApp.tenant: a", flags: toA},
		"confusable name":    {requests: plain + "\nX_Forwarded_For: 192.0.2.1", says: "X_forwarded_for header"},
		"other punctuation":  {requests: plain + "\nApi~version: 2", says: "Api~version header"},
		"optional headers":   {requests: plain + "\nConnection: Upgrade, HTTP2-Settings\nUpgrade: h2c\nHTTP2-Settings: AA\nAccept-Charset: utf-8", flags: toA},
		"byte range":         {requests: plain + "\nRange: bytes=0-9", flags: toA},
		"range of rows":      {requests: plain + "\nRange: 0-9", says: "single byte range"},
		"range of an upload": {method: "PUT", requests: plain + "\nX-Ms-Range: bytes=0-9", says: "X-Ms-Range header"},
		"trace":              {method: "TRACE", requests: plain, says: "the broker refuses"},
		"lower-case method":  {method: "patch", requests: plain, says: "use upper case"},
		"another origin":     {requests: plain + "\nOrigin: https://b.test", says: "another site's page"},
		"ambiguous path":     {requests: "a.test/" + value + "/1,2;3,4", says: "read in different ways"},
		"path beside a key":  {requests: "a.test//1,2;3,4" + bearer, flags: toA},
		"in a brokered call": {requests: plain + then + "b.test/\nX-Key: hexr~B\nBaggage: k=" + value, says: "together with a hidden key"},

		"start in a header": {requests: plain + "\nX-Id: " + value[:6], says: "a part or an encoding of it in a X-Id header"},
		"end in a header":   {requests: plain + "\nX-Hint: ..." + value[len(value)-4:], says: "a part"},
		"middle in a path":  {requests: "a.test/u-" + value[9:18] + bearer, says: "in a path segment"},
		"ID as Basic user":  {requests: "a.test/" + basic(value[:7], value), says: "a part"},
		"part in a body":    {method: "POST", requests: plain + "\n\nid=" + value[8:], says: "a part of it in a request body"},
		"encoded copy":      {requests: plain + "\nX-Id: " + encoded, says: "an encoding"},
		"signature":         {requests: "a.test" + list + "&signature=0a1b", says: "may depend on the key"},
		"later signature":   {requests: plain + then + "a.test/orders?sig=0a1b", says: "the signature sig, which may depend"},
		"earlier signature": {requests: "a.test/orders\nX-Signature: 0a1b" + then + plain, says: "the signature X-Signature"},
		"signed elsewhere":  {requests: plain + then + "b.test/file?sig=0a1b", flags: toA},
		"key as signature":  {requests: "a.test/\nX-Sig: " + value, flags: toA + " --header 'X-Sig: {}'"},

		"signed form":            {method: "POST", requests: plain + then + form + "file=" + large + "&signature=0a1b", says: "the signature signature, which may"},
		"signed upload":          {method: "POST", requests: plain + then + upload(`"file"; filename="a"`, `"signature"`), says: "the signature signature, which may"},
		"nested signature":       {method: "POST", requests: plain + then + upload(`"params[signature]"`), says: "which may"},
		"unsigned upload":        {method: "POST", requests: plain + then + upload(`"signature"; filename="a.png"`, `"design"`), flags: toA},
		"unsigned form":          {method: "POST", requests: plain + then + form + "sig=&url=%2F%3Fa%26sig%3D0a1b", flags: toA},
		"signature of a thought": {method: "POST", requests: plain + "\n\n" + `{"signature": "0a1b", "url": "/?a&sig=0a1b"}`, flags: toA},

		"public prefix": {value: "acme_live_" + value, requests: "a.test/acme\nX-Mode: live\nAuthorization: Bearer acme_live_" + value, flags: toA},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := watchService(t, answering(c.status, c.response), &hexrv1.SecretInfo{Path: "A_KEY"}, cmp.Or(c.value, value), loopback)
			_, want, _ := strings.Cut(c.response, "\n\n")
			for text := range strings.SplitSeq(c.requests, then) {
				if got := w.roundTrip(w.trusting, request(cmp.Or(c.method, "GET"), text)); got != want {
					t.Errorf("the program got %.200q", got)
				}
			}
			w.expect(c.flags, c.says)
		})
	}
}

const form = "a.test/upload\nContent-Type: application/x-www-form-urlencoded\n\n"

var large = strings.Repeat("0a1b", chunkSize)

// upload returns a request without a key, whose multipart body has a large part for each of the names.
func upload(names ...string) string {
	text := "a.test/upload\nContent-Type: multipart/form-data; boundary=B\n\n"
	for _, name := range names {
		text += "--B\r\nContent-Disposition: form-data; name=" + name + "\r\n\r\n" + large + "\r\n"
	}
	return text + "--B--\r\n"
}

func TestWordsAcrossWrites(t *testing.T) {
	const text = `a "/list?k=1" b`
	for cut := range len(text) {
		var b wordBuffer
		got := string(b.add([]byte(text[:cut]))) + "|" + string(b.add([]byte(text[cut:]))) + "|" + string(b.rest())
		if !strings.Contains(got, "/list?k=1") || strings.ReplaceAll(got, "|", "") != text+" " {
			t.Errorf("cut at %d: %s", cut, got)
		}
	}
}
