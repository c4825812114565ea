package logqueue

import (
	"fmt"
	"os"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// reader is the other end of a log. The tests run on synctest's clock, so its delays cost no time.
type reader struct {
	delay  time.Duration // of each write
	paused chan struct{} // if set, writes hang until it is closed

	mu    sync.Mutex
	gone  bool
	lines []string
}

func (r *reader) Write(text []byte) (int, error) {
	if r.paused != nil {
		<-r.paused
	}
	time.Sleep(r.delay)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.gone {
		return 0, syscall.EPIPE
	}
	r.lines = append(r.lines, string(text))
	return len(text), nil
}

func (r *reader) setGone(gone bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.gone = gone
}

func (r *reader) expect(t *testing.T, want ...string) {
	t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.Equal(r.lines, want) {
		t.Errorf("the reader got %q, want %q", r.lines, want)
	}
}

func (r *reader) queue() *Queue {
	return New(r, func(dropped uint64) error {
		_, err := fmt.Fprint(r, "dropped ", dropped)
		return err
	})
}

func numbered(from, to int) (lines []string) {
	for i := from; i < to; i++ {
		lines = append(lines, fmt.Sprint("line ", i))
	}
	return lines
}

// write returns how long the writes took.
func write(q *Queue, lines ...string) time.Duration {
	began := time.Now()
	for _, l := range lines {
		_, _ = fmt.Fprint(q, l) // fmt reuses its buffer
	}
	return time.Since(began)
}

// TestACrashLosesNothingWhileTheReaderKeepsUp checks that a line is written when Write returns, also after a slow spell.
func TestACrashLosesNothingWhileTheReaderKeepsUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &reader{delay: time.Millisecond}
		q := r.queue()
		defer q.Close()
		write(q, numbered(0, 10)...)
		r.expect(t, numbered(0, 10)...)
		write(q, numbered(10, 200)...)
		time.Sleep(time.Second)
		write(q, numbered(200, 210)...)
		r.expect(t, numbered(0, 210)...)
	})
}

func TestAHungReaderGetsTheCountAndTheNewestLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &reader{paused: make(chan struct{})}
		q := r.queue()
		if took := write(q, "first"); took > waitPerSecond {
			t.Errorf("the first line took %v", took)
		}
		time.Sleep(time.Minute)
		if took := write(q, numbered(0, maxLines+7)...); took != 0 {
			t.Errorf("the later lines took %v", took)
		}
		if q.Dropped() != 7 {
			t.Errorf("%d lines were dropped, want 7", q.Dropped())
		}
		close(r.paused)
		q.Close()
		r.expect(t, append([]string{"first", "dropped 7"}, numbered(7, maxLines+7)...)...)
	})
}

// TestASlowReaderDoesNotSetThePace has a reader that takes each line just before its writer would give up.
func TestASlowReaderDoesNotSetThePace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &reader{delay: waitPerSecond - time.Millisecond}
		q := r.queue()
		if took := write(q, numbered(0, 40)...); took > waitPerSecond {
			t.Errorf("the lines took %v", took)
		}
		q.Flush()
		r.expect(t, numbered(0, 40)...)
		write(q, numbered(40, 80)...)
		q.Close()
		r.expect(t, numbered(0, 80)...)
	})
}

func TestAHungReaderDelaysAnExitOnlyBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &reader{paused: make(chan struct{})}
		defer close(r.paused)
		q := r.queue()
		write(q, "last")
		for _, wait := range []func(){q.Flush, q.Close} {
			began := time.Now()
			wait()
			if took := time.Since(began); took != flushTimeout {
				t.Errorf("it waited %v, want %v", took, flushTimeout)
			}
		}
	})
}

func TestFailedWritesAreReportedOnceWritesWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &reader{gone: true}
		q := r.queue()
		defer q.Close()
		write(q, numbered(0, 3)...)
		r.setGone(false)
		write(q, "back", "again")
		r.expect(t, "dropped 3", "back", "again")
		if q.Dropped() != 3 {
			t.Errorf("%d lines were dropped, want 3", q.Dropped())
		}
	})
}

func TestAHungReaderHoldsUpOnlyItsOwnLines(t *testing.T) {
	for _, hangs := range []string{"standard output", "the log"} {
		t.Run(hangs, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				healthy, hung := &reader{}, &reader{paused: make(chan struct{})}
				defer close(hung.paused)
				log, out := healthy, hung
				if hangs == "the log" {
					log, out = hung, healthy
				}
				q := log.queue()
				defer q.Close()
				queues := map[*reader]*Queue{log: q, out: q.Beside(out, func(uint64) error { return nil })}
				write(queues[hung], numbered(0, 2*maxLines)...)
				write(queues[healthy], "heard")
				healthy.expect(t, "heard")
			})
		})
	}
}

func TestTwoHungReadersDelayAnExitNoLongerThanOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		paused := make(chan struct{})
		defer close(paused)
		q := (&reader{paused: paused}).queue()
		write(q.Beside(&reader{paused: paused}, nil), "result")
		write(q, "last")
		began := time.Now()
		q.Close()
		if took := time.Since(began); took != flushTimeout {
			t.Errorf("it waited %v, want %v", took, flushTimeout)
		}
	})
}

func TestOneDestinationHasOneQueue(t *testing.T) {
	must := func(f *os.File, err error) *os.File {
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = f.Close() })
		return f
	}
	pipe := func() *os.File {
		r, w, err := os.Pipe()
		must(r, err)
		return must(w, err)
	}
	dup := func(f *os.File) *os.File {
		fd, err := syscall.Dup(int(f.Fd()))
		return must(os.NewFile(uintptr(fd), "copy"), err)
	}
	dir := t.TempDir()
	file := func(name string) *os.File { return must(os.Create(dir + "/" + name)) }
	shared := pipe()
	for name, c := range map[string]struct {
		log, out *os.File
		same     bool
	}{
		"2>&1 | reader": {shared, dup(shared), true},
		">a 2>a":        {file("a"), file("a"), true},
		">a 2>b":        {file("b"), file("a"), false},
		"two pipes":     {pipe(), pipe(), false},
	} {
		q := New(c.log, nil)
		if same := q.Beside(c.out, nil) == q; same != c.same {
			t.Errorf("%s: one queue is %t, want %t", name, same, c.same)
		}
		q.Close()
	}
}
