package ui

import (
	"context"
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

// probeChart is the live line: the slowest write and read of each second. A second with a failure has a red bar instead, and breaks the lines.
type probeChart struct {
	On                  bool
	Write, Read         string // the two lines, as SVG paths
	Failures, Marks     []float64
	Events              []event
	Done, Failed, Stale int
	Slowest             time.Duration // of the lines; 0: they are empty
	Waiting             time.Duration // for how long the present call has run, if that is long
	LastFailure         error
}

func (s *Server) showProbe(w http.ResponseWriter, _ *http.Request) {
	renderPart(w, "cluster", "probe", s.probe.chart())
}

// switchProbe starts or stops the probe. It never starts by itself, because its calls stay in the audit log.
func (s *Server) switchProbe(_ context.Context, f form) (page, done string, _ error) {
	s.probe.set(f.Get("on") != "")
	return fromCluster(f), "", nil
}

// chart draws the last minute, and keeps the probe running.
func (p *probe) chart() *probeChart {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	p.watched = now
	c := &probeChart{On: p.on, Done: p.done, Failed: p.failed, Stale: p.stale, LastFailure: p.lastFail}
	c.draw(p.samples, now)
	if waited := now.Sub(p.began); !p.began.IsZero() && waited > time.Second {
		c.Waiting = waited
	}
	for _, e := range p.events {
		if now.Sub(e.At) < probeKept {
			c.Marks, c.Events = append(c.Marks, chartX(now.Sub(e.At))), append(c.Events, e)
		}
	}
	return c
}

func (c *probeChart) draw(samples []sample, now time.Time) {
	var write, read strings.Builder
	pen := "M" // starts a line, which "L" continues
	for i := 0; i < len(samples); {
		slowest := samples[i]
		for i++; i < len(samples) && samples[i].at.Unix() == slowest.at.Unix(); i++ {
			s := samples[i]
			slowest.write, slowest.read, slowest.failed = max(slowest.write, s.write), max(slowest.read, s.read), slowest.failed || s.failed
		}
		switch ago := now.Sub(slowest.at); {
		case ago > probeKept:
		case slowest.failed:
			c.Failures, pen = append(c.Failures, chartX(ago)), "M"
		default:
			fmt.Fprintf(&write, "%s%.1f,%.1f", pen, chartX(ago), chartY(slowest.write))
			fmt.Fprintf(&read, "%s%.1f,%.1f", pen, chartX(ago), chartY(slowest.read))
			c.Slowest, pen = max(c.Slowest, slowest.write, slowest.read), "L"
		}
	}
	c.Write, c.Read = write.String(), read.String()
}

func chartX(ago time.Duration) float64 {
	return chartWidth * max(0, 1-float64(ago)/float64(probeKept))
}

func chartY(d time.Duration) float64 {
	decades := math.Log10(float64(chartTop) / float64(time.Millisecond))
	height := math.Log10(max(1, float64(d)/float64(time.Millisecond))) / decades
	return chartHeight * (1 - min(1, height))
}
