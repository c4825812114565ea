package broker

import (
	"encoding/base64"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/broker/front"
)

func TestProxyRequestWithoutConnect(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	tunnels, err := front.NewTunnels(front.TunnelsConfig{Services: []string{"api.openai.com:443"}, DenyOthers: true})
	if err != nil {
		t.Fatal(err)
	}
	reports := make(chan string, 2)
	front := s.startFront(t, agentPath, front.Config{Key: "KEY", Tunnels: tunnels, Failed: func(line string) { reports <- line }})
	for password, reason := range map[string]string{"KEY": "METHOD", "wrong": "WRONG_KEY"} {
		r := request(t, "POST", front, "{}")
		r.URL.Opaque = "https://api.openai.com/v1/chat"
		r.Header.Set("Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte("hexrd:"+password)))
		s.refused(t, password, send(t, r), reason)
	}
	if len(reports) != 1 || !strings.Contains(<-reports, "a plain request instead of a CONNECT") {
		t.Error("want one report, which names the cause")
	}
}
