package ship

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/leodido/go-syslog/v4/rfc5424"
	collector "go.opentelemetry.io/proto/otlp/collector/logs/v1"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// failures is how many batches a receiver loses at first.
const failures = 2

func listenTCP(t *testing.T, got *arrivals) Receiver {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	serveSyslog(t, l, got)
	to, err := Open("syslog://"+l.Addr().String(), Options{Format: "json"})
	if err != nil {
		t.Fatal(err)
	}
	return to
}

func listenTLS(t *testing.T, got *arrivals) Receiver {
	t.Helper()
	certified := httptest.NewTLSServer(nil)
	defer certified.Close()
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: certified.TLS.Certificates})
	if err != nil {
		t.Fatal(err)
	}
	serveSyslog(t, l, got)
	ca := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certified.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	to, err := Open("syslog://"+l.Addr().String(), Options{Format: "json", CA: ca})
	if err != nil {
		t.Fatal(err)
	}
	return to
}

// serveSyslog reads messages with a parser that nobody here wrote. It drops the first connections after a part of them.
func serveSyslog(t *testing.T, l net.Listener, got *arrivals) {
	ended := make(chan struct{})
	t.Cleanup(func() {
		_ = l.Close()
		<-ended
	})
	go func() {
		defer close(ended)
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			if got.call() <= failures {
				_, _ = io.ReadFull(conn, make([]byte, 100))
				if c, ok := conn.(*tls.Conn); ok {
					conn = c.NetConn()
				}
				_ = errors.Join(conn.(*net.TCPConn).SetLinger(0), conn.Close()) // as a process that was killed
				continue
			}
			if err := readSyslog(t, bufio.NewReader(conn), got); err != nil {
				t.Errorf("a message is wrong: %v", err)
			}
			_ = conn.Close()
		}
	}()
}

// readSyslog reads messages that follow their length and a space (RFC 5425). The library's reader of these frames
// takes half a minute to compile.
func readSyslog(t *testing.T, r *bufio.Reader, got *arrivals) error {
	for {
		length, _ := r.ReadString(' ')
		if length == "" {
			return nil
		}
		n, err := strconv.ParseUint(strings.TrimSuffix(length, " "), 10, 13) // receivers may stop at 8 KiB
		if err != nil || length[0] == '0' {
			return fmt.Errorf("the length %q", length)
		}
		frame := make([]byte, n)
		if _, err := io.ReadFull(r, frame); err != nil {
			return err
		}
		parsed, err := rfc5424.NewParser().Parse(frame)
		if err != nil {
			return err
		}
		m := parsed.(*rfc5424.SyslogMessage)
		if *m.Appname != "hexrd" || *m.Facility != 13 || m.Timestamp == nil || m.MsgID == nil {
			return fmt.Errorf("the head %+v", m)
		}
		got.add(t, *m.Message)
	}
}

// TestSyslogServerHangsUp: a server that ends its side at once has not taken the batch.
func TestSyslogServerHangsUp(t *testing.T) {
	t.Parallel()
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	var server sync.WaitGroup
	defer server.Wait()
	defer func() { _ = l.Close() }()
	server.Go(func() {
		for conn, err := l.AcceptTCP(); err == nil; conn, err = l.AcceptTCP() {
			_ = conn.CloseWrite()
			_, _ = io.Copy(io.Discard, conn) // over a real network the reset comes too late
			_ = conn.Close()
		}
	})
	to := &syslog{addr: l.Addr().String(), encode: formats["json"]}
	testcluster.Until(t, "the shipper to notice", func() bool { return to.Send(t.Context(), []*hexrv1.AuditRow{{}}) != nil })
}

// collectorServer is an OTLP receiver with OpenTelemetry's own service.
type collectorServer struct {
	collector.UnimplementedLogsServiceServer
	t       *testing.T
	got     *arrivals
	partial *collector.ExportLogsPartialSuccess // of every response; nil: the first calls fail instead
}

func listenOTLP(t *testing.T, got *arrivals) Receiver {
	return serveOTLP(t, &collectorServer{t: t, got: got})
}

func serveOTLP(t *testing.T, service *collectorServer) Receiver {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := grpc.NewServer()
	collector.RegisterLogsServiceServer(s, service)
	go func() { _ = s.Serve(l) }()
	t.Cleanup(s.Stop)
	to, err := Open("otlp://"+l.Addr().String(), Options{Format: "json"})
	if err != nil {
		t.Fatal(err)
	}
	return to
}

func (s *collectorServer) Export(_ context.Context, req *collector.ExportLogsServiceRequest) (*collector.ExportLogsServiceResponse, error) {
	if s.partial == nil && s.got.call() <= failures {
		return nil, status.Error(codes.Unavailable, "not now")
	}
	for _, r := range req.GetResourceLogs() {
		for _, scope := range r.GetScopeLogs() {
			for _, record := range scope.GetLogRecords() {
				s.got.add(s.t, record.GetBody().GetStringValue())
			}
		}
	}
	return &collector.ExportLogsServiceResponse{PartialSuccess: s.partial}, nil
}

// TestPartialSuccessIsNotRetried: later rows still arrive, and the log says which batch lost some.
func TestPartialSuccessIsNotRetried(t *testing.T) {
	t.Parallel()
	s, got := start(t), &arrivals{}
	to := serveOTLP(t, &collectorServer{t: t, got: got, partial: &collector.ExportLogsPartialSuccess{RejectedLogRecords: 1, ErrorMessage: "too old"}})
	defer func() { _ = to.Close() }()
	s.ship(to, got.has)
	got.mu.Lock()
	defer got.mu.Unlock()
	if log := s.log.String(); got.rows[0] != 1 || !strings.Contains(log, `too old" first=0 last=`) {
		t.Errorf("the first row came %d times, and the log has:\n%s", got.rows[0], log)
	}
}
