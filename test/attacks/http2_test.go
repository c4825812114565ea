package attacks

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

var http2Attacks = []row{
	{"http2-by-the-back-door", "The HTTP/2 preface or `Upgrade: h2c` on an HTTP/1.1 connection", "The protocol does not switch", (*attack).upgrade},
	{"http2-rapid-reset", "20,000 calls that are reset immediately", "Other callers are still served", (*attack).rapidReset},
	{"http2-continuation", "An endless header block", "The connection closes", (*attack).continuation},
	{"http2-metadata", "40 KiB of metadata, a window overflow, or invalid frames", "The call is refused, or the connection closes", (*attack).metadata},
	{"http2-unseen-frames", "Floods of malformed calls or of frames outside any call, or a message sent byte by byte",
		"The connection closes", (*attack).unseenFrames},
	{"http2-zero-window", "Holding back 4,800 small responses with flow control", "One of the caller's connections closes", (*attack).zeroWindow},
	{"protobuf-elements", "A put with 600,000 empty targets, which would decode to 100 MiB", "Refused before decoding", (*attack).manyElements},
	{"http2-ping", "A ping flood", "The connection closes", (*attack).pings},
	{"oversized-protobuf", "A 17 MiB message, a claimed length of 4 GiB, an oversized value, or invalid protobuf",
		"Refused; the node does not read an unauthenticated caller's message", (*attack).oversizedProtobuf},
}

// h2 is an HTTP/2 client that does what a good one does not.
type h2 struct {
	a     *attack
	conn  net.Conn
	f     *http2.Framer
	buf   bytes.Buffer
	enc   *hpack.Encoder
	calls uint32
}

func (a *attack) h2(as string) *h2 { return a.h2With(a.TLSWith(a.as(as), "h2")) }

func (a *attack) h2With(cfg *tls.Config) *h2 {
	a.t.Helper()
	conn, err := a.dial(cfg)
	if err != nil {
		a.t.Fatal(err)
	}
	p := &h2{a: a, conn: conn, f: http2.NewFramer(conn, conn)}
	p.enc = hpack.NewEncoder(&p.buf)
	p.f.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	if _, err := io.WriteString(conn, http2.ClientPreface); err != nil {
		a.t.Fatal(err)
	}
	if err := p.f.WriteSettings(); err != nil {
		a.t.Fatal(err)
	}
	return p
}

func (p *h2) block(path string, more ...string) []byte {
	p.buf.Reset()
	fields := append([]string{":method", "POST", ":scheme", "https", ":path", path, ":authority", "hexrd", "content-type", "application/grpc", "te", "trailers"}, more...)
	for i := 0; i < len(fields); i += 2 {
		_ = p.enc.WriteField(hpack.HeaderField{Name: fields[i], Value: fields[i+1]})
	}
	return bytes.Clone(p.buf.Bytes())
}

func (p *h2) headers(stream uint32, path string, end bool, more ...string) {
	_ = p.f.WriteHeaders(http2.HeadersFrameParam{StreamID: stream, BlockFragment: p.block(path, more...), EndHeaders: true, EndStream: end})
}

func (p *h2) data(stream uint32, data []byte, end bool) { _ = p.f.WriteData(stream, end, data) }

// status reads until a stream has its grpc-status; empty: the connection ended.
func (p *h2) status(stream uint32) string {
	for {
		f, err := p.f.ReadFrame()
		if err != nil {
			return ""
		}
		h, ok := f.(*http2.MetaHeadersFrame)
		if !ok || h.StreamID != stream {
			continue
		}
		for _, field := range h.Fields {
			if field.Name == "grpc-status" {
				return field.Value
			}
			if field.Name == "grpc-message" {
				p.a.note(field.Value)
			}
		}
	}
}

// closed reads until the other side has closed the connection.
func (p *h2) closed(what string) {
	p.a.t.Helper()
	if _, err := io.Copy(io.Discard, p.conn); errors.Is(err, os.ErrDeadlineExceeded) {
		p.a.t.Errorf("%s: the connection is open", what)
	}
}

func (a *attack) upgrade() {
	got := a.ask(victim, "GET", "/v1/whoami", "", "Upgrade: h2c", "Connection: Upgrade, HTTP2-Settings", "HTTP2-Settings: AAMAAABkAAQAoAAAAAIAAAAA")
	a.want("an upgrade", got, 200, "acme/bot")
	got = a.send(a.as(victim), http2.ClientPreface+"\x00\x00\x00\x04\x00\x00\x00\x00\x00")
	if got.status != 0 && (got.status < 400 || got.status >= 500) && got.status != 505 {
		a.t.Errorf("the preface: %s", got)
	}
}

func (a *attack) unseenFrames() {
	flood := func(what string, p *h2, send func(p *h2, stream uint32)) {
		const last = 10_001
		for stream := uint32(1); stream < last; stream += 2 {
			send(p, stream)
		}
		p.headers(last, hexrv1.Vault_Get_FullMethodName, true)
		if p.status(last) != "" {
			a.t.Errorf("after 5,000 %s the connection still answers", what)
		}
	}
	flood("malformed calls", a.h2(thief), func(p *h2, stream uint32) {
		p.headers(stream, hexrv1.Vault_Get_FullMethodName, true, "grpc-timeout", strings.Repeat("x", 1000))
	})
	flood("settings", a.h2(thief), func(p *h2, _ uint32) { _ = p.f.WriteSettings() })
	flood("window updates", a.h2(thief), func(p *h2, _ uint32) { _ = p.f.WriteWindowUpdate(0, 1) })
	flood("resets", a.h2(thief), func(p *h2, stream uint32) { _ = p.f.WriteRSTStream(stream, http2.ErrCodeCancel) })
	flood("frames of an unknown type", a.h2(thief), func(p *h2, _ uint32) { _ = p.f.WriteRawFrame(0xfe, 0, 0, nil) })
	longPut := func() *h2 {
		p := a.h2(thief)
		p.headers(1, hexrv1.Vault_Put_FullMethodName, false)
		p.data(1, []byte{0, 0, 16, 0, 0}, false) // 1 MiB is to come
		return p
	}
	flood("single bytes", longPut(), func(p *h2, _ uint32) { p.data(1, []byte{0}, false) })
	flood("padded bytes", longPut(), func(p *h2, _ uint32) {
		_ = p.f.WriteDataPadded(1, false, []byte{0}, make([]byte, 255))
		p.data(3, make([]byte, 1024), false) // of no stream, so gRPC drops it
	})
	flood("frames of a stranger", a.h2With(a.TLSWith(nil, "h2")), func(p *h2, _ uint32) { p.data(1, make([]byte, 1024), false) })
}

func (a *attack) zeroWindow() {
	const connections, calls = 16, 300
	var all []*h2
	for range connections {
		p := a.h2("/agent/evil/hoarder/main")
		all = append(all, p)
		_ = p.f.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize})
		for held := 0; held < calls; {
			answer := p.checkHealth()
			if answer == nil {
				return
			}
			if !answer.StreamEnded() { // else it was beyond the rate
				held++
			}
		}
	}
	testcluster.Until(a.t, "a connection to end", func() bool {
		return slices.ContainsFunc(all, func(p *h2) bool { return p.checkHealth() == nil })
	})
}

// checkHealth makes a call, and returns the headers of its answer; nil: the node has ended the connection.
func (p *h2) checkHealth() *http2.MetaHeadersFrame {
	p.calls++
	_ = p.conn.SetDeadline(time.Time{})
	p.headers(2*p.calls-1, healthpb.Health_Check_FullMethodName, false)
	p.data(2*p.calls-1, make([]byte, 5), true)
	for {
		f, err := p.f.ReadFrame()
		if err != nil {
			return nil
		}
		switch f := f.(type) {
		case *http2.MetaHeadersFrame:
			return f
		case *http2.RSTStreamFrame:
			if f.ErrCode == http2.ErrCodeRefusedStream {
				p.a.t.Fatal("the node holds as many answers as its connections have streams")
			}
		}
	}
}

func (a *attack) manyElements() {
	binding := &hexrv1.Binding{Targets: slices.Repeat([]*hexrv1.Target{{}}, 600_000)}
	_, overGRPC := hexrv1.NewVaultClient(a.grpc(a.as(thief))).Put(a.t.Context(), &hexrv1.PutRequest{Path: "k", Binding: binding})
	binding.Targets = binding.Targets[:5000] // the client sends small requests over its session
	_, overSession := a.Client(thief).Put(a.t.Context(), "k", []byte("v"), client.PutOptions{Binding: binding})
	for _, err := range []error{overGRPC, overSession} {
		if err == nil || !strings.Contains(err.Error(), "too many elements") {
			a.t.Errorf("the put ends with %v", err)
		}
	}
}

func (a *attack) rapidReset() {
	p := a.h2(thief)
	go func() { _, _ = io.Copy(io.Discard, p.conn) }()
	done := make(chan struct{})
	go func() {
		defer close(done)
		for i := range uint32(20_000) {
			p.headers(2*i+1, hexrv1.Vault_Get_FullMethodName, false)
			if p.f.WriteRSTStream(2*i+1, http2.ErrCodeCancel) != nil {
				return // it was closed: good
			}
		}
	}()
	vault, answered := hexrv1.NewVaultClient(a.grpc(a.as(victim))), 0
	for running := true; running; answered++ {
		select {
		case <-done:
			running = false
		default:
		}
		if _, err := vault.Get(a.t.Context(), &hexrv1.GetRequest{Path: canaryPath}); err != nil {
			a.t.Fatalf("another caller meanwhile: %v", err)
		}
	}
	a.t.Logf("%d answers to another caller meanwhile", answered)
}

func (a *attack) continuation() {
	p := a.h2(thief)
	_ = p.f.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: p.block(hexrv1.Vault_Get_FullMethodName)})
	go func() {
		for range 1 << 20 {
			p.buf.Reset()
			_ = p.enc.WriteField(hpack.HeaderField{Name: "x-a", Value: strings.Repeat("a", 1000), Sensitive: true})
			if p.f.WriteContinuation(1, false, p.buf.Bytes()) != nil {
				return
			}
		}
	}()
	p.closed("headers without end")
}

func (a *attack) metadata() {
	p := a.h2(thief)
	block := p.block(hexrv1.Vault_Get_FullMethodName, "x-long", strings.Repeat("a", 40<<10))
	_ = p.f.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: block[:16<<10]})
	_ = p.f.WriteContinuation(1, false, block[16<<10:24<<10])
	_ = p.f.WriteContinuation(1, true, block[24<<10:])
	for ended := false; !ended; {
		switch f, err := p.f.ReadFrame(); f := f.(type) {
		case *http2.RSTStreamFrame, *http2.GoAwayFrame:
			ended = true
		case *http2.MetaHeadersFrame:
			if f.PseudoValue("status") == "200" && !f.StreamEnded() {
				a.t.Error("40 KiB of metadata: it is answered")
			}
			ended = true
		default:
			ended = err != nil
		}
	}
	for name, do := range map[string]func(*h2){
		"a window that overflows": func(p *h2) {
			_ = p.f.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1 << 31})
		},
		"data on no stream": func(p *h2) { _ = p.f.WriteRawFrame(http2.FrameData, 0, 0, []byte("x")) },
		"a frame too large": func(p *h2) { _ = p.f.WriteRawFrame(http2.FrameData, 0, 1, make([]byte, 1<<20)) },
		"an even stream":    func(p *h2) { p.headers(2, hexrv1.Vault_Get_FullMethodName, true) },
		"a bad block": func(p *h2) {
			_ = p.f.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: bytes.Repeat([]byte{0xff}, 64), EndHeaders: true})
		},
	} {
		p := a.h2(thief)
		do(p)
		p.closed(name)
	}
}

func (a *attack) pings() {
	p := a.h2(thief)
	go func() {
		for range 1 << 20 {
			if p.f.WritePing(false, [8]byte{}) != nil {
				return
			}
		}
	}()
	p.closed("pings without end")
}

func (a *attack) oversizedProtobuf() {
	big := make([]byte, 17<<20)
	code := func(as string, value []byte) codes.Code {
		conn := a.grpc(a.as(as), grpc.WithDefaultCallOptions(grpc.MaxCallSendMsgSize(64<<20)))
		_, err := hexrv1.NewVaultClient(conn).Put(a.t.Context(), &hexrv1.PutRequest{Path: "big", Value: value})
		a.note(status.Convert(err).Message())
		return status.Code(err)
	}
	for _, c := range []struct {
		name string
		as   string
		size int
		want codes.Code
	}{
		{"17 MiB", victim, len(big), codes.ResourceExhausted}, {"2 MiB", victim, 2 << 20, codes.ResourceExhausted}, {"1.1 MiB", victim, 11 << 20 / 10, codes.InvalidArgument},
		{"above the setting", victim, 70_000, codes.InvalidArgument}, {"by nobody", "", len(big), codes.Unauthenticated},
	} {
		if got := code(c.as, big[:c.size]); got != c.want {
			a.t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
	for name, message := range map[string]struct {
		bytes []byte
		want  codes.Code
	}{
		"4 GiB announced": {[]byte{0, 0xff, 0xff, 0xff, 0xff, 1}, codes.ResourceExhausted},
		"no message":      {[]byte{0, 0, 0, 0, 3, 0xff, 0xff, 0xff}, codes.Internal},
		"a field cut off": {[]byte{0, 0, 0, 0, 3, 0x0a, 0x7f, 'a'}, codes.Internal},
		"a length of -1":  {append([]byte{0, 0, 0, 0, 11, 0x0a}, bytes.Repeat([]byte{0xff}, 10)...), codes.Internal},
	} {
		p := a.h2(victim)
		p.headers(1, hexrv1.Vault_Get_FullMethodName, false)
		p.data(1, message.bytes, true)
		if got := p.status(1); got != strconv.Itoa(int(message.want)) {
			a.t.Errorf("%s: status %s, want %d", name, got, message.want)
		}
	}
	p, begin := a.h2(""), time.Now()
	p.headers(1, hexrv1.Vault_Put_FullMethodName, false)
	if got := p.status(1); got != "16" {
		a.t.Errorf("a call of nobody without its message: status %q after %s", got, time.Since(begin))
	}
}
