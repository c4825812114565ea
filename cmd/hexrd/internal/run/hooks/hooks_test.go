package hooks

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestNodeOptions(t *testing.T) {
	const required = `--require "/a b/hexrd-hook.cjs"`
	for _, c := range []struct{ given, command, want string }{
		{"", "node a.js", required},
		{"--import tsx", "node -r dotenv/config a.js", required + " --import tsx"},
		{"-r x", "next", "--import file:///a%20b/hexrd-hook.cjs -r x"},
		{"--require=x", "next", "--import file:///a%20b/hexrd-hook.cjs --require=x"},
		{"--require=/outer/hexrd-hook.cjs --inspect", "node", required + " --inspect"},
		{"--permission", "npm start", "--permission"},
		{required, "sh -c 'node --experimental-permission a.js'", ""},
		{"", "claude --permission-mode plan", required},
	} {
		if got := nodeOptions("/a b", c.given, strings.Fields(c.command)); got != c.want {
			t.Errorf("%q with %q: got %q, want %q", c.command, c.given, got, c.want)
		}
	}
}

func TestNestedRunsKeepTheUsersValues(t *testing.T) {
	user := environ.List{"PYTHONPATH=:src", `NODE_OPTIONS=--require "my file"`}
	env := user
	for _, dir := range []string{"/x/hexrd-hooks-1/outer", "/x/hexrd-hooks-1/inner"} {
		env = Load(env.With(map[string]string{Env: "settings", DirEnv: dir}), nil).Without(Env, DirEnv)
		if strings.Count(fmt.Sprint(env), dir) != 2 || strings.Count(fmt.Sprint(env), dirPrefix) != 2 {
			t.Errorf("got %v, want only the hooks in %s", env, dir)
		}
	}
	if env = Load(env, nil); env.Get(pythonEnv) != user.Get(pythonEnv) || env.Get(nodeEnv) != user.Get(nodeEnv) {
		t.Errorf("got %v without hooks, want %v", env, user)
	}
}

func TestConcurrentRunsRepairTheHooks(t *testing.T) {
	parent := t.TempDir()
	dir, err := Install(parent)
	check(t, err)
	want, err := os.ReadFile("files/" + nodeFile)
	check(t, err)
	check(t, os.Truncate(filepath.Join(dir, nodeFile), 10))
	var runs sync.WaitGroup
	for range 8 {
		runs.Go(func() {
			again, err := Install(parent)
			if got, _ := os.ReadFile(filepath.Join(dir, nodeFile)); err != nil || again != dir || string(got) != string(want) {
				t.Errorf("got %d bytes in %s, %v", len(got), again, err)
			}
		})
	}
	runs.Wait()
}

func TestOtherUsersCanOnlyReadTheHooks(t *testing.T) {
	for _, umask := range []int{0, 0o077} {
		parent, before := t.TempDir(), syscall.Umask(umask)
		dir, err := Install(parent)
		syscall.Umask(before)
		check(t, err)
		check(t, filepath.Walk(filepath.Dir(dir), func(path string, info fs.FileInfo, err error) error {
			if err == nil && info.Mode() != 0o644 && info.Mode() != fs.ModeDir|0o755 {
				t.Errorf("with umask %o, %s has the mode %s", umask, path, info.Mode())
			}
			return err
		}))
	}
}

func TestInstallRefusesUnsuitableDirectories(t *testing.T) {
	own := fmt.Sprint("/", dirPrefix, os.Geteuid())
	open, linked, colon := t.TempDir(), t.TempDir(), t.TempDir()+"/a:b"
	check(t, os.Mkdir(open+own, 0o700))
	check(t, os.Chmod(open+own, 0o777))
	check(t, os.Symlink(t.TempDir(), linked+own))
	check(t, os.Mkdir(colon, 0o700))
	for _, parent := range []string{open, linked, colon, "."} {
		if dir, err := Install(parent); err == nil {
			t.Errorf("installed in %s", dir)
		}
	}
}
