package broker

import (
	"os"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/testpace"
)

// attacks has a test for each row of "Attacks on the broker" in test/attacks/README.md.
var attacks = map[string]func(*testing.T, *stage){
	"host":         attackHost,
	"other-host":   attackOtherHost,
	"repeated":     attackRepeated,
	"redirect":     attackRedirect,
	"addresses":    attackAddresses,
	"answers":      attackAnswers,
	"guesses":      attackGuesses,
	"hang-up":      attackHangUp,
	"grpc":         attackGRPC,
	"own-key":      attackOwnKey,
	"paths":        attackPaths,
	"framing":      attackFraming,
	"neighbours":   attackNeighbours,
	"stolen-token": attackStolenToken,
	"strangers":    attackStrangers,
	"other-ways":   attackOtherWays,
	"block":        attackBlock,
	"crowd":        attackCrowd,
	"flood":        attackFlood,
	"impostor":     attackImpostor,

	"second-key":    attackSecondKey,
	"second-place":  attackSecondPlace,
	"second-echo":   attackSecondEcho,
	"second-guess":  attackSecondGuess,
	"second-url":    attackSecondURL,
	"second-stream": attackSecondStream,

	"mint":           attackMint,
	"token-endpoint": attackTokenEndpoint,
	"refresh-race":   attackRefreshRace,
}

// TestAttacks plays them against a real node, one after the other.
func TestAttacks(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	overBothProtocols(t, playAttacks)
}

func TestAttacksOverTLS(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	overBothProtocols(t, func(t *testing.T, s *stage) { playAttacks(t, s.onNetwork(t)) })
}

func playAttacks(t *testing.T, s *stage) {
	page := readPage(t, "../test/attacks/README.md")
	for name, attack := range attacks {
		if !strings.Contains(page, "| `"+name+"` |") {
			t.Errorf("test/attacks/README.md has no row %s", name)
		}
		t.Run(name, func(t *testing.T) {
			s.services.take()
			attack(t, s)
		})
	}
}

func readPage(t *testing.T, name string) string {
	t.Helper()
	page, err := os.ReadFile("../docs/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(page)
}
