package spare

import "time"

const (
	// few spares are enough for one caller who never pauses: a request takes one round trip, and handshakes take up to three.
	few        = 3
	perService = 64
	// inUse is how long after its last request a service still gets new spares.
	inUse = 20 * time.Second
	// After a shortage, a service gets no spares for pausedFor. If it had more than a few, it gets only a few for cappedFor.
	pausedFor, cappedFor = time.Minute, time.Hour
)

// demand decides how many spares a service gets: one for each request that arrives while a used spare is replaced.
type demand struct {
	handshake time.Duration // the fastest, since a slower one may have queued behind spares
	requests  []time.Time   // the latest, the oldest first
	peak      int           // of len(requests), which counts for as long as a spare lives
	peaked    time.Time

	paused, capped time.Time
}

func (d *demand) noteHandshake(took time.Duration) {
	if took < d.handshake || !d.recent() {
		d.handshake = took
	}
}

// noteRequest returns the number of spares that the service should have now.
func (d *demand) noteRequest() int {
	now, replacement := time.Now(), d.handshake*3/2
	d.requests = append(d.requests, now)
	for len(d.requests) > perService || now.Sub(d.requests[0]) > replacement {
		d.requests = d.requests[1:]
	}
	if len(d.requests) >= d.peak || now.Sub(d.peaked) > maxAge {
		d.peak, d.peaked = len(d.requests), now
	}
	switch {
	case now.Sub(d.paused) < pausedFor:
		return 0
	case now.Sub(d.capped) < cappedFor:
		return few
	}
	return max(few, d.peak)
}

// noteShortage records that the service seemed short of connections while it had this number of spares.
func (d *demand) noteShortage(spares int) {
	if spares > 0 {
		d.paused = time.Now()
	}
	if spares > few {
		d.capped = time.Now()
	}
}

func (d *demand) recent() bool {
	return len(d.requests) > 0 && time.Since(d.requests[len(d.requests)-1]) < inUse
}
