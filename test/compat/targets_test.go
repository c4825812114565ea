//go:build compat

package compat

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/dev"
)

// TestLevel2TargetsNeedANewBroker sends each kind of key through released and current fronts and brokers.
// The brokers keep running while the node is upgraded.
func TestLevel2TargetsNeedANewBroker(t *testing.T) {
	t.Parallel()
	service, err := dev.ServeHTTPS(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = fmt.Fprintf(w, "keys: %d", strings.Count(fmt.Sprint(r.URL, r.Header), apiKey))
	}), "api.openai.com")
	check(t, err)
	t.Cleanup(func() { _ = service.Close() })
	upstream := []string{"--connect-to", "api.openai.com:443=" + service.Address, "--upstream-ca", writeFile(t, string(service.Certificate)), "--private", "127.0.0.0/8"}
	c, nodes := startReleased(t, 1)
	oldBroker, newBroker := c.startBroker(released(t), upstream), c.startBroker(current(t), upstream)
	put := func(args string) error {
		_, err := c.try(current(t), provisioner("acme"), append(strings.Fields("put --agent acme/bot "+args), "--file", writeFile(t, apiKey))...)
		return err
	}
	want := func(front, broker, request, answer string) {
		t.Helper()
		env := []string{client.AddrEnv + "=" + c.addrs[0], client.SocketEnv + "=" + nodes[0].ca.Socket(agent("acme", "bot/main"), time.Hour), "HEXR_BROKER=" + broker}
		if got := run(t, env, front, "run", "--", "sh", "-c", "curl -sS --noproxy '*' $OPENAI_BASE_URL"+request); !strings.Contains(got, answer) {
			t.Errorf("%s through %s: %s, want %s", request, front, got, answer)
		}
	}
	const custom = " --broker custom --to https://api.openai.com/v1 "
	const withLead, inPath, inTwoHeaders = "/x --oauth2-bearer $OPENAI_API_KEY", "/bothexr~path/x", "/x -H apikey:hexr~both"
	puts := []string{"key --broker openai --lead", "path" + custom + "--path bot{}", "both" + custom + "--header apikey:{} --also-bearer"}

	check(t, put("key --broker openai"))
	want(current(t), newBroker, withLead, "keys: 1")
	knowsThem := releasedLevel(t) >= 2
	unlessKnown := func(refusal, answer string) string {
		if knowsThem {
			return answer
		}
		return refusal
	}
	for _, args := range puts {
		if err := put(args); knowsThem {
			check(t, err)
		} else if err == nil || !strings.Contains(err.Error(), "upgrade") {
			t.Errorf("put %s at a released node: %v", args, err)
		}
	}
	nodes[0].Stop()
	nodes[0].start(current(t))
	check(t, c.finishUpgrade())
	for _, args := range puts {
		check(t, put(args))
	}

	want(current(t), newBroker, inPath, "keys: 1")
	want(current(t), oldBroker, inPath, unlessKnown("BROKER_TOO_OLD", "keys: 1"))
	want(released(t), newBroker, inPath, unlessKnown("NO_PLACEHOLDER", "keys: 1")) // that front could not apply --only to it
	for _, front := range []string{released(t), current(t)} {
		want(front, oldBroker, withLead, "keys: 1")
		want(front, oldBroker, inTwoHeaders, unlessKnown("BROKER_TOO_OLD", "keys: 2"))
		want(front, newBroker, inTwoHeaders, "keys: 2")
	}
	c.run(released(t), agent("acme", "bot/main"), "list", "-o", "json")
	c.run(released(t), auditor, "audit", "verify")
}
