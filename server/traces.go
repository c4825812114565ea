package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
)

const flushTimeout = 3 * time.Second

// Traces sends a span for each call that its caller traces. A span says which method was called, what kind of answer
// it got and how long it took: no path, identity, address or value.
type Traces struct {
	provider *sdktrace.TracerProvider
	tracer   trace.Tracer
}

// wantsTraces reports whether OpenTelemetry's standard variables name a collector.
func wantsTraces() bool {
	return os.Getenv("OTEL_EXPORTER_OTLP_ENDPOINT")+os.Getenv("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT") != "" && os.Getenv("OTEL_SDK_DISABLED") != "true"
}

// OpenTraces takes where the collector is from the environment, or from options.
func OpenTraces(ctx context.Context, log *slog.Logger, options ...otlptracehttp.Option) (*Traces, error) {
	exporter, err := otlptracehttp.New(ctx, options...)
	if err != nil {
		return nil, fmt.Errorf("send traces: %w", err)
	}
	about, err := resource.New(ctx, resource.WithAttributes(attribute.String("service.name", "hexrd")), resource.WithFromEnv())
	if err != nil {
		return nil, errors.Join(fmt.Errorf("OTEL_RESOURCE_ATTRIBUTES: %w", err), exporter.Shutdown(ctx))
	}
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(error) {
		log.Warn("cannot export spans, dropping them; check that an OTLP/HTTP collector listens at OTEL_EXPORTER_OTLP_ENDPOINT")
	}))
	p := sdktrace.NewTracerProvider(sdktrace.WithBatcher(exporter), sdktrace.WithResource(about), sdktrace.WithSampler(sdktrace.ParentBased(sdktrace.NeverSample())))
	return &Traces{provider: p, tracer: p.Tracer("github.com/hexrdev/hexrd")}, nil
}

// Record adds the span of a call that has ended.
func (t *Traces) Record(method, answer, parent string, began time.Time) {
	ctx := propagation.TraceContext{}.Extract(context.Background(), propagation.MapCarrier{"traceparent": parent})
	_, span := t.tracer.Start(ctx, strings.TrimPrefix(method, "/"), trace.WithTimestamp(began), trace.WithSpanKind(trace.SpanKindServer),
		trace.WithAttributes(attribute.String("hexrd.answer", answer)))
	if answer != "OK" {
		span.SetStatus(codes.Error, answer)
	}
	span.End()
}

// Close sends what is left.
func (t *Traces) Close(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, flushTimeout)
	defer cancel()
	_ = t.provider.Shutdown(ctx) // the error handler has said it
}
