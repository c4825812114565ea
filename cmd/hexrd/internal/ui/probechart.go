package ui

import (
	"fmt"
	"math"
	"net/http"
	"strings"
	"time"
)

// The chart is 600 by 120 units: a minute from left to right, and 1 ms to 10 s on a logarithmic scale, since a
// failover takes a hundred times as long as a call.
const (
	chartWidth  = 600.0
	chartHeight = 120.0
	chartTop    = 10 * time.Second
)

// probeChart is the live line: the slowest write and read of each second.
type probeChart struct {
	On                  bool
	Write, Read         string // points of the two lines
	Failures, Marks     []float64
	Events              []event
	Done, Failed, Stale int
	Slowest             time.Duration // write or read of the last minute
	Waiting             time.Duration // for how long the present call has run, if that is long
	LastFailure         error
}

func (s *Server) showProbe(w http.ResponseWriter, _ *http.Request) {
	s.render(w, http.StatusOK, "cluster", "probe", s.probe.chart())
}

// switchProbe starts or stops the probe. It never starts by itself, because its calls stay in the audit log.
func (s *Server) switchProbe(w http.ResponseWriter, r *http.Request) {
	s.probe.set(r.FormValue("on") != "")
	s.goTo(w, "cluster")
}

// chart draws the last minute, and keeps the probe running.
func (p *probe) chart() *probeChart {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	p.watched = now
	c := &probeChart{On: p.on, Done: p.done, Failed: p.failed, Stale: p.stale, LastFailure: p.lastFail}
	var write, read strings.Builder
	for i := 0; i < len(p.samples); {
		slowest := p.samples[i]
		for i++; i < len(p.samples) && p.samples[i].at.Unix() == slowest.at.Unix(); i++ {
			s := p.samples[i]
			slowest.write, slowest.read, slowest.failed = max(slowest.write, s.write), max(slowest.read, s.read), slowest.failed || s.failed
		}
		x := chartX(now.Sub(slowest.at))
		fmt.Fprintf(&write, "%.1f,%.1f ", x, chartY(slowest.write))
		fmt.Fprintf(&read, "%.1f,%.1f ", x, chartY(slowest.read))
		c.Slowest = max(c.Slowest, slowest.write, slowest.read)
		if slowest.failed {
			c.Failures = append(c.Failures, x)
		}
	}
	if waited := now.Sub(p.began); !p.began.IsZero() && waited > time.Second {
		c.Waiting = waited
		fmt.Fprintf(&write, "%.1f,%.1f", chartWidth, chartY(waited))
	}
	for _, e := range p.events {
		if now.Sub(e.At) < probeKept {
			c.Marks, c.Events = append(c.Marks, chartX(now.Sub(e.At))), append(c.Events, e)
		}
	}
	c.Write, c.Read = write.String(), read.String()
	return c
}

func chartX(ago time.Duration) float64 {
	return chartWidth * max(0, 1-float64(ago)/float64(probeKept))
}

func chartY(d time.Duration) float64 {
	decades := math.Log10(float64(chartTop) / float64(time.Millisecond))
	height := math.Log10(max(1, float64(d)/float64(time.Millisecond))) / decades
	return chartHeight * (1 - min(1, height))
}
