package fsm_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// TestReleasedLevelsAreFrozen fails if a name joins or leaves a released level. testdata/level_N.golden has the names that the
// first release with level N added, and never changes. `make test-compat` compares the decisions.
func TestReleasedLevelsAreFrozen(t *testing.T) {
	const newestReleased = 3
	var released []string
	for level := 1; level <= newestReleased; level++ {
		text, err := os.ReadFile(fmt.Sprintf("testdata/level_%d.golden", level))
		if err != nil {
			t.Fatal(err)
		}
		released = append(released, strings.Split(strings.TrimSpace(string(text)), "\n")...)
	}
	for name, level := range fsm.Levels {
		if i := slices.Index(released, fmt.Sprintf("%s %d", name, level)); i >= 0 {
			released = slices.Delete(released, i, i+1)
		} else if level <= newestReleased {
			t.Errorf("%s is not part of the released level %d: give it level %d", name, level, fsm.MaxLevel())
		}
	}
	if len(released) > 0 {
		t.Errorf("fsm/level.go no longer has these released entries: %q", released)
	}
}

// TestNothingOfAHigherLevelIsStored takes a brokered key through its life at each level. fsmtest.Model checks every row and
// result, here and in all other tests.
func TestNothingOfAHigherLevelIsStored(t *testing.T) {
	for level := range fsm.MaxLevel() + 1 {
		b := newCluster(t)
		b.One(operID, raise(level, 1), ok)
		for _, a := range []*fsmpb.Access{
			bind("k", agentScope, "v1", bound("api.example.com", "")),
			begin("k", agentScope, time.Minute), stage("k", agentScope, 1, "v2"), commit("k", agentScope, 1, 2),
			bind("k", agentScope, "v3", bound("other.example.com", "")),
			destroy("k", agentScope, 1), del("k", agentScope), undel("k", agentScope), destroy("k", agentScope, 0),
		} {
			b.One(provID, a, ok)
		}
	}
}
