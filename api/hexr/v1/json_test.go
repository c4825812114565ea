package hexrv1

import (
	"encoding/json"
	"strings"
	"testing"
)

// The OpenAPI document of 0.2.0 forbids unknown properties in a login's response.
func TestOnlyAPersonsLoginHasClasses(t *testing.T) {
	for _, classes := range [][]string{nil, {"operator"}} {
		text, err := json.Marshal(ToJSON(&LoginResponse{Classes: classes}))
		if err != nil || strings.Contains(string(text), "classes") != (classes != nil) {
			t.Errorf("%s, %v", text, err)
		}
	}
}
