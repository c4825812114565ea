package lasting

import (
	"errors"
	"os"
	"testing"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/localstate"
)

func TestTheTableKnowsTheFilesForContainers(t *testing.T) {
	root, p := t.TempDir(), devproject.Project{Dir: "/shop", Agent: "dev/shop"}
	t.Setenv("XDG_STATE_HOME", root)
	t.Setenv(dev.DirEnv, "")
	dir, vars := dirOf(p, true), map[string]string{"A": "1", "B": "2"}
	s, _, err := dir.update(t.Context(), p, Options{Bridge: loopback})
	if err != nil {
		t.Fatal(err)
	}
	_, _, err = Front{Dir: dir, Vars: vars}.WriteFragment(Service{Omitted: []string{"A"}})
	if err := errors.Join(err, os.Mkdir(dir.Public(), 0o700), (&front{state: s, dir: dir, vars: vars}).writeFiles()); err != nil {
		t.Fatal(err)
	}
	if files := localstate.Unknown(root); len(files) > 0 {
		t.Errorf("localstate.Table lacks %q", files)
	}
	if got := localstate.Fronts.Of(dev.DefaultDir(), p.Dir, p.Agent); len(got) != 1 || got[0] != string(dir) {
		t.Errorf("forget would delete %q, want %s", got, dir)
	}
}
