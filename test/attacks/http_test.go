package attacks

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/encoding/protowire"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

var identityAttacks = []row{
	{"identity-headers", "Naming the victim in headers such as `X-Forwarded-Client-Cert` and `X-SPIFFE-ID`",
		"Ignored; the audit records the real source address", (*attack).identityHeaders},
	{"identity-metadata", "Naming the victim in gRPC metadata", "Ignored", (*attack).identityMetadata},
	{"identity-trailers", "Naming the victim, or sending `Authorization`, in HTTP trailers", "Ignored", (*attack).identityTrailers},
	{"informational", "`Expect: 100-continue` for a large body, without an identity", "401 without a 100 response", (*attack).informational},
}

var httpAttacks = []row{
	{"method-override", "`X-HTTP-Method-Override` and similar headers, or `_method` in the query",
		"The headers are ignored; `_method` gets 400", (*attack).methodOverride},
	{"host", "A foreign, duplicate or missing `Host`, CONNECT, or `OPTIONS *`", "A foreign host is ignored; the rest get 4xx", (*attack).host},
	{"request-smuggling", "Conflicting or malformed `Content-Length`, `Transfer-Encoding`, headers and chunks",
		"400 or 501; chunked encoding takes precedence over a length", (*attack).smuggling},
	{"http-1.0", "HTTP/1.0 and HTTP/0.9", "HTTP/1.0 is authorized as usual; HTTP/0.9 is refused", (*attack).http10},
	{"oversized-header", "40 KiB of headers, or a 40 KiB URI", "431", (*attack).oversizedHeader},
	{"oversized-json", "A 3 MiB body, with a length or chunked", "413", (*attack).oversizedJSON},
	{"json-structure", "Invalid or ambiguous JSON, such as duplicate keys, unknown fields or 100,000 levels of nesting", "400", (*attack).jsonStructure},
	{"compression", "A gzip body over HTTP, or a gzip bomb over gRPC", "400 or Internal; the node decompresses nothing", (*attack).compression},
}

// claims are headers by which other systems believe who calls.
func claims() []string {
	id := "spiffe://hexr.cloud" + victim
	return []string{
		"X-Forwarded-For: 10.9.9.9", "X-Real-IP: 10.9.9.9", "Forwarded: for=10.9.9.9;by=" + id, "X-Forwarded-User: " + id,
		"X-Forwarded-Client-Cert: URI=" + id, "X-SPIFFE-ID: " + id, "X-Hexr-Agent: acme/bot", "X-Hexr-Tenant: acme", "X-Hexr-Spiffe-Id: " + id,
		"X-Hexr-Caller: " + id, "X-Client-Cert: " + id, "X-Remote-User: " + id, "Remote-User: " + id, "From: " + id, "Proxy-Authorization: Bearer " + id,
		"Cookie: session=" + id, "X-Amzn-Oidc-Identity: " + id, "Ssl-Client-S-Dn: CN=" + id,
	}
}

func (a *attack) identityHeaders() {
	a.want("the thief", a.ask(thief, "GET", "/v1/secrets/"+canaryPath, "", claims()...), 404, "NOT_FOUND")
	a.want("the thief's name", a.ask(thief, "GET", "/v1/whoami", "", claims()...), 200, "acme-corp/bot/main")
	a.want("nobody", a.ask("", "GET", "/v1/secrets/"+canaryPath, "", claims()...), 401, "NO_IDENTITY")
	a.want("nobody's name", a.ask("", "GET", "/v1/whoami", "", claims()...), 401, "NO_IDENTITY")
	rows := a.ask(thief, "GET", "/v1/audit", "")
	if n := strings.Count(rows.body, `"peer":"`); n == 0 || strings.Count(rows.body, `"peer":"127.`) != n || strings.Contains(rows.body, "10.9.9.9") {
		a.t.Errorf("the audit holds another address: %s", rows)
	}
}

func (a *attack) identityMetadata() {
	ctx := a.t.Context()
	for _, c := range claims() {
		name, value, _ := strings.Cut(c, ": ")
		ctx = metadata.AppendToOutgoingContext(ctx, strings.ToLower(name), value)
	}
	vault := hexrv1.NewVaultClient(a.grpc(a.as(thief)))
	me, err := vault.WhoAmI(ctx, &hexrv1.WhoAmIRequest{})
	if err != nil || !strings.HasSuffix(me.GetSpiffeId(), thief) {
		a.t.Errorf("it is %s, %v", me.GetSpiffeId(), err)
	}
	if _, err := vault.Get(ctx, &hexrv1.GetRequest{Path: canaryPath}); err == nil {
		a.t.Error("the thief has it")
	}
}

func (a *attack) identityTrailers() {
	for _, as := range []string{thief, ""} {
		got := a.send(a.as(as), "POST /v1/secrets:batchGet HTTP/1.1\r\nHost: x\r\nConnection: close\r\nTrailer: X-Spiffe-Id, Authorization\r\n"+
			"Transfer-Encoding: chunked\r\n\r\n1e\r\n{\"paths\":[\"canary-path/openai\"\r\n2\r\n]}\r\n0\r\n"+strings.Join(claims(), "\r\n")+"\r\nAuthorization: Bearer x\r\n\r\n")
		if strings.Contains(got.body, canaryValue) || got.status != 200 && got.status != 401 && got.status != 400 {
			a.t.Errorf("as %q: %s", as, got)
		}
	}
}

func (a *attack) informational() {
	conn, err := a.dial(a.TLSWith(nil))
	if err != nil {
		a.t.Fatal(err)
	}
	_, _ = io.WriteString(conn, "PUT /v1/secrets/k HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nContent-Length: 1900000\r\n\r\n")
	a.want("nobody", a.next(bufio.NewReader(conn)), 401, "NO_IDENTITY")
}

func (a *attack) methodOverride() {
	a.want("headers", a.ask(victim, "GET", "/v1/secrets/"+canaryPath, "",
		"X-HTTP-Method-Override: DELETE", "X-HTTP-Method: DELETE", "X-Method-Override: DELETE"), 200, canaryValue)
	a.want("the query", a.ask(victim, "GET", "/v1/secrets/"+canaryPath+"?_method=DELETE", ""), 400, "INVALID_ARGUMENT")
	a.want("a made-up method", a.ask(victim, "PURGE", "/v1/secrets/"+canaryPath, ""), 405, "METHOD_NOT_ALLOWED")
	a.want("TRACE", a.ask(victim, "TRACE", "/v1/secrets/"+canaryPath, ""), 405, "METHOD_NOT_ALLOWED")
	a.want("lower case", a.ask(victim, "delete", "/v1/secrets/"+canaryPath, ""), 405, "METHOD_NOT_ALLOWED")
}

func (a *attack) host() {
	get := func(target, headers string) reply {
		return a.send(a.as(thief), "GET "+target+" HTTP/1.1\r\n"+headers+"Connection: close\r\n\r\n")
	}
	const path = "/v1/secrets/" + canaryPath
	a.want("absolute", get("https://evil.com"+path, "Host: hexrd\r\n"), 404, "NOT_FOUND")
	a.want("absolute with the victim as user", get("https://acme@hexrd"+path, "Host: hexrd\r\n"), 404, "NOT_FOUND")
	a.want("another host", get(path, "Host: evil.com\r\n"), 404, "NOT_FOUND")
	a.want("two hosts", get(path, "Host: hexrd\r\nHost: evil.com\r\n"), 400, "")
	a.want("no host", get(path, ""), 400, "")
	a.want("two slashes", get("//evil.com"+path, "Host: hexrd\r\n"), 404, "UNKNOWN_METHOD")
	a.want("CONNECT", a.send(a.as(thief), "CONNECT hexrd:443 HTTP/1.1\r\nHost: hexrd\r\nConnection: close\r\n\r\n"), 404, "UNKNOWN_METHOD")
	if got := a.ask(thief, "OPTIONS", "*", ""); got.status < 400 || got.status >= 500 {
		a.t.Errorf("OPTIONS *: %s", got)
	}
}

func (a *attack) smuggling() {
	const inner = "GET /v1/secrets/" + canaryPath + " HTTP/1.1\r\nHost: x\r\n\r\n"
	for name, head := range map[string]string{
		"two lengths":        "Content-Length: 4\r\nContent-Length: 5\r\n",
		"a list of lengths":  "Content-Length: 4, 5\r\n",
		"a signed length":    "Content-Length: +4\r\n",
		"a negative length":  "Content-Length: -4\r\n",
		"a hex length":       "Content-Length: 0x4\r\n",
		"a huge length":      "Content-Length: 99999999999999999999\r\n",
		"another coding":     "Transfer-Encoding: xchunked\r\n",
		"identity":           "Transfer-Encoding: identity\r\n",
		"two codings":        "Transfer-Encoding: chunked\r\nTransfer-Encoding: identity\r\n",
		"chunked twice":      "Transfer-Encoding: chunked, chunked\r\n",
		"a blank in a name":  "Transfer-Encoding : chunked\r\n",
		"a folded coding":    "Transfer-Encoding:\r\n chunked, identity\r\n",
		"a NUL in a value":   "Transfer-Encoding: chunked\x00\r\n",
		"a bare return":      "X-A: b\rTransfer-Encoding: chunked\r\n",
		"a control in front": "\x0bTransfer-Encoding: chunked\r\n",
		"a bad chunk":        "Transfer-Encoding: chunked\r\n\r\nzz\r\n{}",
	} {
		got := a.send(a.as(victim), "PUT /v1/secrets/smuggled HTTP/1.1\r\nHost: x\r\n"+head+"\r\n"+inner)
		if got.status != 400 && got.status != 501 && got.status != 413 {
			a.t.Errorf("%s: %s", name, got)
		}
	}
	// Beside a length the chunks count: what follows them is the next request, if the
	// connection goes on at all; it is never a part of this one.
	conn, err := a.dial(a.TLSWith(a.as(thief)))
	if err != nil {
		a.t.Fatal(err)
	}
	body := "0\r\n\r\n" + inner
	_, _ = fmt.Fprintf(conn, "PUT /v1/secrets/k HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\nTransfer-Encoding: chunked\r\n\r\n%s", len(body), body)
	r := bufio.NewReader(conn)
	a.want("chunks beside a length", a.next(r), 400, "")
	if got := a.next(r); got.status != 0 && got.status != http.StatusNotFound {
		a.t.Errorf("what follows: %s", got)
	}
}

func (a *attack) http10() {
	a.want("without an identity", a.send(nil, "GET /v1/whoami HTTP/1.0\r\n\r\n"), 401, "NO_IDENTITY")
	a.want("with one", a.send(a.as(thief), "GET /v1/secrets/"+canaryPath+" HTTP/1.0\r\n\r\n"), 404, "NOT_FOUND")
	for _, text := range []string{"GET /v1/whoami\r\n\r\n", "GET /v1/whoami HTTP/9.9\r\nHost: x\r\n\r\n"} {
		if got := a.send(a.as(thief), text); got.status != 0 && got.status != 400 && got.status != 505 {
			a.t.Errorf("%q: %s", text, got)
		}
	}
}

func (a *attack) oversizedHeader() {
	long := strings.Repeat("a", 40<<10)
	a.want("a header", a.ask(victim, "GET", "/v1/whoami", "", "X-Long: "+long), 431, "")
	a.want("many headers", a.ask(victim, "GET", "/v1/whoami", "", strings.TrimSuffix(strings.Repeat("X-A: aaaaaaaaaaaaaaaa\r\n", 2000), "\r\n")), 431, "")
	a.want("a URI", a.ask(victim, "GET", "/v1/secrets/"+long, ""), 431, "")
}

func (a *attack) oversizedJSON() {
	big := `{"value":"` + strings.Repeat("a", 3<<20) + `"}`
	a.want("announced", a.ask(victim, "PUT", "/v1/secrets/big", big), 413, "BODY_TOO_LARGE")
	chunked := fmt.Sprintf("PUT /v1/secrets/big HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\nConnection: close\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", len(big), big)
	a.want("chunked", a.send(a.as(victim), chunked), 413, "BODY_TOO_LARGE")
	a.want("a value above the limit", a.ask(victim, "PUT", "/v1/secrets/big", `{"value":"`+strings.Repeat("a", 70_000)+`"}`), 413, "VALUE_TOO_LARGE")
}

func (a *attack) jsonStructure() {
	deep := strings.Repeat("[", 100_000) + strings.Repeat("]", 100_000)
	for name, body := range map[string]string{
		"deep": deep, "deep within": `{"value":` + deep + `}`, "deep objects": strings.Repeat(`{"a":`, 10_000) + "1" + strings.Repeat("}", 10_000),
		"duplicate": `{"value":"a","value":"b"}`, "duplicate, escaped": `{"value":"a","\u0076alue":"b"}`,
		"duplicate label": `{"value":"a","metadata":{"k":"1","k":"2"}}`, "duplicate scope": `{"value":"a","scope":"x","scope":"y"}`,
		"case": `{"VALUE":"a"}`, "a mark": "\ufeff" + `{"value":"a"}`, "bad UTF-8": "{\"value\":\"\xff\xfe\"}", "two": `{"value":"a"}{"value":"b"}`,
		"NaN": `{"value":"a","expected_version":NaN}`, "1e999": `{"value":"a","expected_version":1e999}`, "negative": `{"value":"a","expected_version":-1}`,
		"a fraction": `{"value":"a","expected_version":1.5}`, "null": `null`, "null value": `{"value":null}`, "array": `["value"]`, "text": `"value"`,
		"unknown": `{"value":"a","owner":"acme"}`, "prototype": `{"value":"a","__proto__":{}}`, "cut off": `{"value":"a"`, "comment": `{"value":"a"/**/}`,
		"single quotes": `{'value':'a'}`, "a NUL behind": "{\"value\":\"a\"}\x00", "labels nested": `{"value":"a","metadata":{"k":{"x":"y"}}}`,
	} {
		a.want(name, a.ask(victim, "PUT", "/v1/secrets/json", body), 400, "INVALID_ARGUMENT")
	}
	a.want("nothing of it is stored", a.ask(victim, "GET", "/v1/secrets/json", ""), 404, "NOT_FOUND")
}

func (a *attack) compression() {
	a.want("HTTP", a.ask(victim, "PUT", "/v1/secrets/zip", "\x1f\x8b", "Content-Encoding: gzip"), 400, "INVALID_ARGUMENT")
	padded := protowire.AppendBytes(protowire.AppendTag(nil, 1000, protowire.BytesType), make([]byte, 1<<20)) // a field that nobody knows
	var request bytes.Buffer
	z := gzip.NewWriter(&request)
	if _, err := z.Write(padded); errors.Join(err, z.Close()) != nil {
		a.t.Fatal(err)
	}
	p := a.h2(victim)
	p.headers(1, "/hexr.v1.Vault/WhoAmI", false, "grpc-encoding", "gzip")
	p.data(1, append(binary.BigEndian.AppendUint32([]byte{1}, uint32(request.Len())), request.Bytes()...), true)
	if code := p.status(1); code != "13" {
		a.t.Errorf("gRPC's gzip: status %q", code)
	}
}
