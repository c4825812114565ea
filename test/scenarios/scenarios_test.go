// Package scenarios follows users through the built program. Each file in testdata tells one story: see README.md.
package scenarios

import (
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/hexrdev/hexrd/internal/testpace"
)

var update = flag.Bool("update", false, "when a cmp fails, save the actual text in the story's file")

// The lines with which a story asks for special treatment.
const (
	ownMachineLine = "# machine: own"
	costlyLine     = "# suite: costly"
)

// TestMainStories runs in make test.
func TestMainStories(t *testing.T) {
	t.Parallel()
	tell(t, slices.DeleteFunc(loadStories(t), func(s story) bool { return s.costly }))
}

// TestCostlyStories runs in make check.
func TestCostlyStories(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	tell(t, slices.DeleteFunc(loadStories(t), func(s story) bool { return !s.costly }))
}

// story is one file in a folder of testdata.
type story struct {
	name, file         string
	ownMachine, costly bool
}

func loadStories(t *testing.T) []story {
	t.Helper()
	files, err := filepath.Glob("testdata/*/*.txtar")
	if err != nil {
		t.Fatal(err)
	}
	var stories []story
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		name, lines := strings.TrimSuffix(filepath.Base(file), ".txtar"), strings.Split(string(text), "\n")
		if other, taken := findStory(stories, name); taken {
			t.Fatalf("rename %s or %s: a story's name is also that of its test and its agent", file, other.file)
		}
		stories = append(stories, story{
			name: name, file: file, ownMachine: slices.Contains(lines, ownMachineLine), costly: slices.Contains(lines, costlyLine),
		})
	}
	return stories
}

func findStory(stories []story, name string) (story, bool) {
	i := slices.IndexFunc(stories, func(s story) bool { return s.name == name })
	if i < 0 {
		return story{}, false
	}
	return stories[i], true
}

// tell runs the stories as parallel subtests.
func tell(t *testing.T, stories []story) {
	machines := newMachines(t)
	var files []string
	for _, s := range stories {
		files = append(files, s.file)
	}
	testscript.Run(t, testscript.Params{
		Files:              files,
		Cmds:               commands,
		RequireUniqueNames: true,
		UpdateScripts:      *update,
		// A story's directories stay until all stories have ended. Otherwise, hexrd would tell the others about a missing project.
		WorkdirRoot: machines.root,
		Setup: func(env *testscript.Env) error {
			s, _ := findStory(stories, strings.TrimPrefix(filepath.Base(env.WorkDir), "script-"))
			env.Values[sessionKey{}] = &session{story: s}
			return machines.prepare(env, s)
		},
	})
}
