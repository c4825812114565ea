package system

import (
	"os"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestScriptsLoseNoValue: a pipe that stays empty replaces no key, and JSON changes no byte of one.
func TestScriptsLoseNoValue(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c, tenant := newTenant(t)
	s, bot := newScript(t, c.Dir), tenant+"/bot"
	s.input("\xff\x00\x80").run(bot, 0, "put", "k")
	if out := s.run(bot, 0, "get", "k", "-o", "json").output(); !strings.Contains(out, `"/wCA"`) {
		t.Errorf("the bytes are not there in base64: %s", out)
	}
	for verb, input := range map[string]string{"put": "\n", "rotate": ""} {
		s.input(input).run(bot, exitUsage, verb, "k")
		s.run(bot, 0, verb, "k", "--file", os.DevNull)
	}
}
