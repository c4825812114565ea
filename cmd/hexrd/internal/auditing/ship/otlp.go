package ship

import (
	"context"
	"crypto/tls"
	"encoding/hex"
	"fmt"
	"net/url"
	"os"
	"strings"
	"time"

	collector "go.opentelemetry.io/proto/slim/otlp/collector/logs/v1"
	common "go.opentelemetry.io/proto/slim/otlp/common/v1"
	logs "go.opentelemetry.io/proto/slim/otlp/logs/v1"
	resource "go.opentelemetry.io/proto/slim/otlp/resource/v1"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

const (
	exportMethod = "/opentelemetry.proto.collector.logs.v1.LogsService/Export"
	// headersVariable is OpenTelemetry's own: NAME=VALUE, comma-separated, for collectors that want an API key.
	headersVariable = "OTEL_EXPORTER_OTLP_HEADERS"
)

// otlp sends rows as log records over OTLP/gRPC.
type otlp struct {
	conn    *grpc.ClientConn
	headers metadata.MD
	encode  format
}

func openOTLP(addr string, secure *tls.Config, encode format) (Receiver, error) {
	headers := metadata.MD{}
	for pair := range strings.SplitSeq(os.Getenv(headersVariable), ",") {
		if strings.TrimSpace(pair) == "" {
			continue
		}
		name, value, ok := strings.Cut(pair, "=")
		value, err := url.PathUnescape(strings.TrimSpace(value))
		if !ok || err != nil {
			return nil, fmt.Errorf("%s: use comma-separated NAME=VALUE pairs", headersVariable)
		}
		headers.Append(strings.TrimSpace(name), value)
	}
	creds := insecure.NewCredentials()
	if secure != nil {
		creds = credentials.NewTLS(secure)
	}
	conn, err := grpc.NewClient(addr, grpc.WithTransportCredentials(creds))
	if err != nil {
		return nil, err
	}
	return &otlp{conn, headers, encode}, nil
}

// MaxPages keeps requests small, because collectors refuse those above a size that the shipper cannot know.
func (o *otlp) MaxPages() int { return 1 }

func (o *otlp) Close() error { return o.conn.Close() }

// Send returns errRejected for a partial success, which OTLP forbids a client to retry.
func (o *otlp) Send(ctx context.Context, rows []*hexrv1.AuditRow) error {
	scope := &logs.ScopeLogs{Scope: &common.InstrumentationScope{Name: "hexrd.audit"}}
	for _, r := range rows {
		record, err := o.record(r)
		if err != nil {
			return err
		}
		scope.LogRecords = append(scope.LogRecords, record)
	}
	req := &collector.ExportLogsServiceRequest{ResourceLogs: []*logs.ResourceLogs{{
		Resource:  &resource.Resource{Attributes: []*common.KeyValue{attribute("service.name", text("hexrd"))}},
		ScopeLogs: []*logs.ScopeLogs{scope},
	}}}
	ctx, cancel := context.WithTimeout(metadata.NewOutgoingContext(ctx, o.headers), sendTimeout)
	defer cancel()
	var resp collector.ExportLogsServiceResponse
	if err := o.conn.Invoke(ctx, exportMethod, req, &resp); err != nil {
		return err
	}
	if n := resp.GetPartialSuccess().GetRejectedLogRecords(); n > 0 {
		return fmt.Errorf("%w: %d of %d: %s", errRejected, n, len(rows), resp.GetPartialSuccess().GetErrorMessage())
	}
	return nil
}

// record has the row as text. Its attributes are what people look for before a collector parses that.
func (o *otlp) record(r *hexrv1.AuditRow) (*logs.LogRecord, error) {
	body, err := o.encode(r)
	if err != nil {
		return nil, err
	}
	severity, name := logs.SeverityNumber_SEVERITY_NUMBER_INFO, "INFO"
	if r.Refused() {
		severity, name = logs.SeverityNumber_SEVERITY_NUMBER_WARN, "WARN"
	}
	trace, err := hex.DecodeString(r.GetTraceId())
	if err != nil {
		return nil, err
	}
	return &logs.LogRecord{
		TimeUnixNano: uint64(r.GetTime().AsTime().UnixNano()), ObservedTimeUnixNano: uint64(time.Now().UnixNano()),
		SeverityNumber: severity, SeverityText: name, EventName: "hexrd.audit", TraceId: trace, Body: text(string(body)),
		Attributes: []*common.KeyValue{
			attribute("hexrd.audit.index", &common.AnyValue{Value: &common.AnyValue_IntValue{IntValue: int64(r.GetIndex())}}),
			attribute("hexrd.audit.caller", text(r.GetCaller())),
			attribute("hexrd.audit.operation", text(r.GetOperation())),
			attribute("hexrd.audit.outcome", text(r.GetOutcome())),
		},
	}, nil
}

func attribute(key string, value *common.AnyValue) *common.KeyValue {
	return &common.KeyValue{Key: key, Value: value}
}

func text(s string) *common.AnyValue {
	return &common.AnyValue{Value: &common.AnyValue_StringValue{StringValue: s}}
}
