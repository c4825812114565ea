package program

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// open gives a program with these roles its secrets and files.
func open(t *testing.T, c *testcluster.Cluster, s Selection, ids ...string) (*Access, error) {
	var dirs []string
	flags := client.Config{Addrs: c.Addresses()}
	for i, id := range ids {
		dirs = append(dirs, t.TempDir())
		flags.BundleFile = c.Files(dirs[i], id, time.Hour).BundleFile
	}
	cfg, roles, err := caller.Config{Flags: flags}.WithRoles(dirs)
	if err != nil {
		return nil, err
	}
	a, err := Open(t.Context(), Config{Selection: s, Caller: caller.FromFlags(cfg.Flags), Roles: roles, Log: io.Discard})
	if err == nil {
		_, err = a.OpenRenewed(t.Context(), a.plain)
	}
	return a, err
}

// TestOpenReadsManyVariables checks a run that exceeds both the burst of the rate limit and the size of a batch.
func TestOpenReadsManyVariables(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	values := map[string]string{"small": "1", "large": strings.Repeat("x", 60<<10)}
	for path, value := range values {
		if _, err := c.Client("/agent/acme/bot/setup").Put(t.Context(), path, []byte(value), client.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	var cfg Selection
	for path, count := range map[string]int{"small": 2500, "large": 70} {
		for i := range count {
			cfg.Env = append(cfg.Env, fmt.Sprintf("%s_%d=%[1]s", path, i))
		}
	}
	access, err := open(t, c, cfg, "/agent/acme/bot/main")
	if err != nil {
		t.Fatal(err)
	}
	defer access.Close()
	for _, entry := range cfg.Env {
		if name, path, _ := strings.Cut(entry, "="); access.plain.Vars[name] != values[path] {
			t.Fatalf("%s has %d bytes", name, len(access.plain.Vars[name]))
		}
	}
}

// TestSharedFileNeverGetsARolesSecret gives one role its own secret at a shared file's path while the program runs.
func TestSharedFileNeverGetsARolesSecret(t *testing.T) {
	t.Parallel()
	c, file := testcluster.Start(t, 1), filepath.Join(memoryDir(t), "key")
	put := func(value, scope string) {
		t.Helper()
		if _, err := c.Client("/agent/acme/crew/main").Put(t.Context(), "key", []byte(value), client.PutOptions{Scope: scope}); err != nil {
			t.Fatal(err)
		}
	}
	put("shared", "")
	access, err := open(t, c, Selection{Files: []string{file + "=key"}}, "/agent/acme/crew/researcher", "/agent/acme/crew/writer")
	if err != nil {
		t.Fatal(err)
	}
	defer access.Close()
	if value, err := os.ReadFile(file); string(value) != "shared" {
		t.Fatalf("the file holds %q: %v", value, err)
	}
	put("private", "researcher")
	testcluster.Until(t, "the file to be removed", func() bool {
		_, err := os.Stat(file)
		return os.IsNotExist(err)
	})
}

// TestCloseKeepsTheNextRunsFile restarts a program before its last run has cleaned up.
func TestCloseKeepsTheNextRunsFile(t *testing.T) {
	t.Parallel()
	const agent = "/agent/acme/bot/main"
	c, file := testcluster.Start(t, 1), filepath.Join(memoryDir(t), "key")
	_, putErr := c.Client(agent).Put(t.Context(), "key", []byte("value"), client.PutOptions{})
	cfg := Selection{Files: []string{file + "=key"}}
	last, lastErr := open(t, c, cfg, agent)
	next, nextErr := open(t, c, cfg, agent)
	if err := errors.Join(putErr, lastErr, nextErr); err != nil {
		t.Fatal(err)
	}
	last.Close()
	if _, err := os.Stat(file); err != nil {
		t.Error(err)
	}
	next.Close()
	if _, err := os.Stat(file); !os.IsNotExist(err) {
		t.Errorf("the file outlives its run: %v", err)
	}
}
