package compose

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A script stands in for the engines that `make test-compose` cannot run.
func TestOtherEngines(t *testing.T) {
	for _, engine := range []struct{ command, output, want string }{
		{"context", "ssh://build.example", "a remote engine is not supported"},
		{"version", "Client: Podman Engine", "Podman is not supported"},
		{"info", "Debian [name=seccomp name=rootless]", "rootless Docker is not supported"},
		{"info", "Docker Desktop [name=seccomp]", "127.0.0.1"},
	} {
		dir, script := t.TempDir(), fmt.Sprintf("#!/bin/sh\n[ $1 != %s ] || echo '%s'\n", engine.command, engine.output)
		if err := os.WriteFile(filepath.Join(dir, "docker"), []byte(script), 0o700); err != nil {
			t.Fatal(err)
		}
		t.Setenv("PATH", dir)
		if got := fmt.Sprint(Bridge(t.Context())); !strings.Contains(got, engine.want) {
			t.Errorf("%s: got %q", engine.output, got)
		}
	}
}
