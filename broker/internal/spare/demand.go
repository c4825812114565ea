package spare

import "time"

const (
	// few spares are enough for one caller who never pauses: a request takes one round trip, and handshakes take up to three.
	few = 3
	// inUse is how long after its last request a service still gets new spares.
	inUse = 20 * time.Second
	// pausedFor is how long a service gets no spares after it seemed short of connections.
	pausedFor = time.Minute
)

// demand decides how many spares a service gets: one for each request that arrives while a used spare is replaced.
type demand struct {
	most      int
	handshake time.Duration // the fastest, since a slower one may have queued behind spares
	requests  []time.Time   // the latest, the oldest first
	peak      int           // of len(requests), which counts for as long as a spare lives
	peaked    time.Time
	paused    time.Time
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
	for len(d.requests) > d.most || now.Sub(d.requests[0]) > replacement {
		d.requests = d.requests[1:]
	}
	if len(d.requests) >= d.peak || now.Sub(d.peaked) > maxAge {
		d.peak, d.peaked = len(d.requests), now
	}
	if now.Sub(d.paused) < pausedFor {
		return 0
	}
	return max(few, d.peak)
}

func (d *demand) recent() bool {
	return len(d.requests) > 0 && time.Since(d.requests[len(d.requests)-1]) < inUse
}
