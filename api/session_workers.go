package api

import "sync"

// idleWorkers is how many goroutines there are beyond those that read a session each. Calls beyond
// that get new goroutines.
const idleWorkers = 128

// workerPool has the goroutines of all sessions. A worker reads a session until a call comes, lets an
// idle worker read on, and runs the call itself. So no goroutine has to wake up for a call, and the
// workers' stacks have grown already.
type workerPool struct {
	sessions chan *session // that need somebody to read on
	running  sync.WaitGroup
}

func startWorkers() *workerPool {
	p := &workerPool{sessions: make(chan *session)}
	for range idleWorkers {
		p.running.Go(p.work)
	}
	return p
}

func (p *workerPool) work() {
	for s := range p.sessions {
		if p.readAndRun(s) {
			return
		}
	}
}

// read adds a worker, which reads a new session first.
func (p *workerPool) read(s *session) {
	p.running.Go(func() {
		if !p.readAndRun(s) {
			p.work()
		}
	})
}

// readAndRun reads a session's next call and runs it. It returns true if the session has ended. The worker then exits, which
// takes back the one that read added for the session.
func (p *workerPool) readAndRun(s *session) (ended bool) {
	c, err := s.readCall()
	if c == nil {
		s.readErr = err
		close(s.readEnded)
		return true
	}
	s.run(*c)
	return false
}

// readOn hands a session to an idle worker. It returns false if there is none.
func (p *workerPool) readOn(s *session) bool {
	select {
	case p.sessions <- s:
		return true
	default:
		return false
	}
}

// stop waits for all workers. No session is open any more.
func (p *workerPool) stop() {
	close(p.sessions)
	p.running.Wait()
}
