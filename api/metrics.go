package api

import (
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/hexrdev/hexrd/internal/overload"
)

// metrics count calls by method and answer. No label holds a path, a scope or an
// identity.
type metrics struct {
	calls   *prometheus.CounterVec
	seconds *prometheus.HistogramVec
}

func newMetrics(r *prometheus.Registry, methods map[string]*method) *metrics {
	m := &metrics{
		calls: prometheus.NewCounterVec(prometheus.CounterOpts{
			Namespace: "hexrd", Name: "api_calls_total", Help: "Calls by method and answer.",
		}, []string{"method", "answer"}),
		seconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Namespace: "hexrd", Name: "api_call_seconds", Help: "Time to answer, by method.",
			Buckets: prometheus.ExponentialBuckets(0.0005, 2, 14),
		}, []string{"method"}),
	}
	for name := range methods { // from the start: a rate needs a value before the first call
		m.calls.WithLabelValues(name, answeredOK)
	}
	r.MustRegister(m.calls, m.seconds)
	return m
}

const answeredOK = "OK"

func (m *metrics) answered(method string, err error, took time.Duration) (answer string) {
	switch {
	case err == nil:
		answer = answeredOK
	case errors.Is(err, overload.ErrShed): // also where an older client gets another reason
		answer = overload.ErrShed.Reason
	default:
		answer = refusalOf(err).Reason
	}
	m.calls.WithLabelValues(method, answer).Inc()
	m.seconds.WithLabelValues(method).Observe(took.Seconds())
	return answer
}
