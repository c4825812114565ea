package ui

import (
	"cmp"
	"net/http"
	"net/url"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

const (
	maxShown    = 100 // rows of the table
	defaultLast = "5m"
	timeBars    = 60
	barHeight   = 48.0
)

// accesses is the live part of the activity page.
type accesses struct {
	Filter  filter
	Query   string // the filter, for the page's next question
	Rows    []access
	Found   int // also what the table has no room for
	Refused int
	Cut     bool // there may be more than the page looks at
	Bars    []bar
	From    time.Time // where the timeline begins
	Err     error
}

// bar is a part of the timeline: how many accesses were granted and refused in it.
type bar struct {
	Granted, Refused int
	X, Y, Height     float64 // of the granted
	Top, RefusedHigh float64 // of the refused, which stand above
}

func (s *Server) showActivity(w http.ResponseWriter, r *http.Request) {
	v := s.current()
	if !maySeeAudit(v.class()) {
		s.render(w, r, "activity", nil)
		return
	}
	f := s.filterOf(r.URL.Query())
	if !r.URL.Query().Has("last") {
		f.Last = v.periodOfLatest(f)
	}
	s.render(w, r, "activity", v.accesses(f))
}

// periodOfLatest returns the shortest of the page's periods that fills the table as far as any does.
func (v *viewer) periodOfLatest(f filter) string {
	shortest, most := defaultLast, 0
	for _, period := range []string{defaultLast, "1h", "1d", "30d"} {
		f.Last = period
		if shown := len(v.accesses(f).Rows); shown > most {
			shortest, most = period, shown
		}
	}
	return shortest
}

func (s *Server) showAccesses(w http.ResponseWriter, r *http.Request) {
	renderPart(w, "activity", "accesses", s.current().accesses(s.filterOf(r.URL.Query())))
}

func (s *Server) filterOf(q url.Values) filter {
	f := filter{
		Search: q.Get("search"), Outcome: q.Get("outcome"), Last: cmp.Or(q.Get("last"), defaultLast),
		Live: q.Get("paused") == "", Own: q.Get("own") != "", All: q.Get("all") != "",
	}
	if s.current().class() != "agent" { // an agent sees only its own accesses anyway
		f.Project, f.agents = s.cfg.Project, append([]string{s.cfg.Project}, s.cfg.ProjectAgents...)
	}
	return f
}

func (f filter) query() string {
	q := url.Values{"search": {f.Search}, "outcome": {f.Outcome}, "last": {f.Last}}
	if f.Own {
		q.Set("own", "1")
	}
	if f.All {
		q.Set("all", "1")
	}
	return q.Encode()
}

// accesses selects rows, the newest first.
func (v *viewer) accesses(f filter) accesses {
	last, err := hexrv1.ParseDuration(f.Last)
	if err != nil || last < time.Minute {
		last, f.Last = 5*time.Minute, defaultLast
	}
	rows, err := v.feed.newest()
	now := time.Now()
	a := accesses{Filter: f, Query: f.query(), Err: err, From: now.Add(-last), Bars: make([]bar, timeBars)}
	for i := len(rows) - 1; i >= 0 && rows[i].GetTime().AsTime().After(a.From); i-- {
		if own := v.isOwn(rows[i]); !f.matches(rows[i]) || own && !f.Own || !own && !f.inProject(rows[i]) {
			continue
		}
		a.Found++
		if len(a.Rows) < maxShown {
			a.Rows = append(a.Rows, accessOf(rows[i]))
		}
		b := &a.Bars[min(timeBars-1, int(rows[i].GetTime().AsTime().Sub(a.From)/(last/timeBars)))]
		if rows[i].Refused() {
			a.Refused++
			b.Refused++
		} else {
			b.Granted++
		}
	}
	draw(a.Bars)
	a.Cut = v.feed.lacks(a.From)
	return a
}

// draw places the bars in a picture that is ten units wide for each, and barHeight high.
func draw(bars []bar) {
	highest := 1
	for _, b := range bars {
		highest = max(highest, b.Granted+b.Refused)
	}
	height := func(n int) float64 {
		if n == 0 {
			return 0
		}
		return max(2, barHeight*float64(n)/float64(highest))
	}
	for i := range bars {
		b := &bars[i]
		b.X, b.Height, b.RefusedHigh = float64(10*i), height(b.Granted), height(b.Refused)
		b.Y = barHeight - b.Height
		b.Top = max(0, b.Y-b.RefusedHigh)
	}
}
