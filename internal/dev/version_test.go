package dev

import (
	"strings"
	"testing"
)

func TestOnlyAnOlderClusterGetsAWarning(t *testing.T) {
	dir := t.TempDir()
	socket, err := socketPath(dir, controlSocket)
	if err != nil {
		t.Fatal(err)
	}
	for running, older := range map[string]bool{"0.9.0+0123abcd.dirty": true, "0.10.0+0123abcd": false, "0.11.0": false, "": false} {
		server, err := serveControl(t.Context(), socket, &Cluster{cfg: Config{Version: running}})
		if err != nil {
			t.Fatal(err)
		}
		var said strings.Builder
		(&Control{dir, socket}).WarnIfOlder(t.Context(), "0.10.0", &said)
		server.close()
		if strings.Contains(said.String(), "`hexrd dev stop --dir '"+dir+"'`") != older {
			t.Errorf("about %q, 0.10.0 says %q", running, &said)
		}
	}
}
