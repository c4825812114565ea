package system

import (
	"testing"
	"time"

	"github.com/prometheus/procfs"
)

// spent is the CPU time that the node and the flood have used so far.
type spent struct {
	at          time.Time
	node, flood time.Duration
}

func (f *flooded) spent() spent {
	f.t.Helper()
	s := spent{at: time.Now()}
	for _, n := range f.nodes {
		if n.Address == f.node {
			s.node = processor(f.t, n.PID)
		}
	}
	if f.flood != 0 {
		s.flood = processor(f.t, f.flood)
	}
	return s
}

// since returns how many processors the node and the flood have used on average since then.
func (s spent) since(then spent) (node, flood float64) {
	took := s.at.Sub(then.at).Seconds()
	return (s.node - then.node).Seconds() / took, (s.flood - then.flood).Seconds() / took
}

// processor is the user and system time of a process.
func processor(t testing.TB, pid int) time.Duration {
	t.Helper()
	needLinux(t, "/proc")
	p, err := procfs.NewProc(pid)
	if err != nil {
		t.Fatal(err)
	}
	stat, err := p.Stat()
	if err != nil {
		t.Fatal(err)
	}
	return time.Duration(stat.CPUTime() * float64(time.Second))
}
