package front

import (
	"strings"
	"testing"
)

func FuzzVerifyChild(f *testing.F) {
	f.Add("61.62." + signList(signList("OLD", "61"), "62"))
	f.Add(strings.Repeat(".", maxLists+2))
	f.Fuzz(func(t *testing.T, password string) {
		if _, ok := verifyChild("KEY", password); ok && password != "KEY" {
			t.Errorf("accepted %q", password)
		}
	})
}
