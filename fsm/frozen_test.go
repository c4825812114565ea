package fsm_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/fsm"
)

// TestLevel1IsFrozen fails if a name joins or leaves a released level. testdata/level_1.golden is the table of 0.2.0, and never
// changes. `make test-compat` compares the decisions.
func TestLevel1IsFrozen(t *testing.T) {
	text, err := os.ReadFile("testdata/level_1.golden")
	if err != nil {
		t.Fatal(err)
	}
	released := strings.Split(strings.TrimSpace(string(text)), "\n")
	for name, level := range fsm.Levels {
		if i := slices.Index(released, fmt.Sprintf("%s %d", name, level)); i >= 0 {
			released = slices.Delete(released, i, i+1)
		} else if level <= 1 {
			t.Errorf("%s is not part of level %d in 0.2.0: give it level %d", name, level, fsm.MaxLevel())
		}
	}
	if len(released) > 0 {
		t.Errorf("fsm/level.go no longer has these released entries: %q", released)
	}
}
