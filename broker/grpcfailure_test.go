package broker

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	h2 "golang.org/x/net/http2"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/hexrdev/hexrd/broker/outbound"
	"github.com/hexrdev/hexrd/internal/certpem"
)

// serveResets starts a service that resets each stream with the next of these codes.
func (s *stage) serveResets(t *testing.T, resets <-chan h2.ErrCode) outbound.Upstream {
	t.Helper()
	pair, err := certpem.SelfSigned(x509.Certificate{DNSNames: []string{"api.openai.com"}, NotAfter: time.Now().Add(time.Hour)}, nil)
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewUnstartedServer(nil)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, NextProtos: []string{"h2"}}
	server.Config.TLSNextProto = map[string]func(*http.Server, *tls.Conn, http.Handler){"h2": func(_ *http.Server, conn *tls.Conn, _ http.Handler) {
		_, _ = io.CopyN(io.Discard, conn, int64(len(h2.ClientPreface)))
		framer := h2.NewFramer(conn, conn)
		_ = framer.WriteSettings()
		for frame, err := framer.ReadFrame(); err == nil; frame, err = framer.ReadFrame() {
			if frame.Header().Type == h2.FrameHeaders {
				_ = framer.WriteRSTStream(frame.Header().StreamID, <-resets)
			}
		}
	}}
	server.StartTLS()
	t.Cleanup(server.Close)
	upstream := s.services.upstream()
	upstream.CAs.AddCert(pair.Leaf)
	upstream.ConnectTo[grpcHost] = server.Listener.Addr().String()
	return upstream
}

func TestGRPCResetsHaveTheSpecifiedStatus(t *testing.T) {
	t.Parallel()
	s, resets := newStage(t), make(chan h2.ErrCode, 1)
	conn := s.dialGRPC(t, s.serveResets(t, resets))
	for reset, want := range map[h2.ErrCode]codes.Code{
		h2.ErrCodeNo: codes.Internal, h2.ErrCodeInternal: codes.Internal, h2.ErrCodeCancel: codes.Canceled,
		h2.ErrCodeEnhanceYourCalm: codes.ResourceExhausted, h2.ErrCodeInadequateSecurity: codes.PermissionDenied,
	} {
		for _, key := range []string{placeholder, "a-readable-key"} {
			resets <- reset
			if _, err := invoke(t, conn, grpcMethod, key); status.Code(err) != want {
				t.Errorf("%s with %s: %v, want %s", reset, key, err, want)
			}
		}
	}
}
