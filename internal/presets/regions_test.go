package presets

import (
	"strings"
	"testing"
)

func TestRegionalRoute(t *testing.T) {
	s, _ := Of("OPENAI_API_KEY")
	for base, want := range map[string]string{
		"https://eu.api.openai.com/v1":                 "eu.api.openai.com/v1",
		"https://KR.api.openai.com.:443/v1/":           "kr.api.openai.com/v1/",
		"http://127.0.0.1:1/key/gb.api.openai.com/v1":  "gb.api.openai.com/v1",
		"http://127.0.0.1:1/key/api.openai.com/v1":     "",
		"https://api.openai.com/v1":                    "",
		"https://eu.api.openai.com:8443/v1":            "",
		"https://eu.api.openai.com.example/v1":         "",
		"https://eu.api.openai.com@gateway.example/v1": "",
		"https://gateway.example/eu.api.openai.com/v1": "",
		"https://$(id).api.openai.com/v1":              "", // messages put the host into a command
	} {
		if host, path := s.RegionalRoute(base); host+path != want {
			t.Errorf("%s leads to %q", base, host+path)
		}
	}
}

func TestRegionOutsideThePreset(t *testing.T) {
	s, _ := Of("OPENAI_API_KEY")
	getenv := func(name string) string {
		return map[string]string{"OPENAI_BASE_URL": "https://ca.api.openai.com/v1"}[name]
	}
	if err := Misdirected(s.Binding(), getenv); err == nil || !strings.Contains(err.Error(), "`--broker custom --to https://ca.api.openai.com/v1`") {
		t.Errorf("got %v, want the advice to bind that host", err)
	}
}
