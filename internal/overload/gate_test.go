package overload

import "testing"

// fill begins calls until one is refused, and returns how many were admitted.
func fill(s Share, callerIsIdle bool) (admitted int) {
	for ; admitted < 10*maxBound && s.Admits(callerIsIdle); admitted++ {
		s.Add(1)
	}
	return admitted
}

// TestTenantsShareTheBound: whichever tenant came first, two busy ones end up with equal parts, and a quiet one is never refused.
func TestTenantsShareTheBound(t *testing.T) {
	g := NewGate(func() bool { return false })
	g.verdict.bound = 300
	first, second := g.ShareOf("first"), g.ShareOf("second")
	if n := fill(first, false); n != 300 {
		t.Errorf("a tenant that is alone got %d of 300", n)
	}
	if n := fill(second, false); n != 150 {
		t.Errorf("the second tenant got %d of 300", n)
	}
	first.Add(-200)
	if n := fill(first, false); n != 50 {
		t.Errorf("the first tenant had 100 in flight, and got %d more", n)
	}
	if !g.ShareOf("quiet").Admits(false) {
		t.Error("a quiet tenant was refused")
	}
	if n := fill(first, true); n != 150 {
		t.Errorf("the idle callers of a tenant that has its part of 150 got %d more", n)
	}
	if n := fill(g.ShareOf(""), false); n != 10*maxBound || g.facts.inFlight != 450 {
		t.Errorf("callers without a tenant got %d, and %d count as in flight", n, g.facts.inFlight)
	}
	first.Add(-300)
	second.Add(-150)
	if want := (facts{refused: 4}); g.facts != want || len(g.byTenant) != 0 {
		t.Errorf("facts: %+v, tenants: %v", g.facts, g.byTenant)
	}
}

func TestBoundFollowsTheRate(t *testing.T) {
	for served, want := range map[int]int{0: minBound, 600: 600, 50_000: maxBound} {
		if got := decide(verdict{bound: 1}, facts{served: served, refused: 1 + served, shortOfCPU: true}).bound; got != want {
			t.Errorf("after serving %d in a tick, the bound is %d, want %d", served, got, want)
		}
	}
}
