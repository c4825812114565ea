package devproject

import (
	"os"
	"path/filepath"

	"github.com/hexrdev/hexrd/internal/bounded"
	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/internal/localstate"
)

// LastRun returns the agent of the last run in exactly this directory, or "". Unlike a project, that record claims nothing.
func LastRun(devDir, dir string) string {
	agent, _ := bounded.ReadFile(lastRunFile(devDir, dir), bounded.StateFile)
	return string(agent)
}

// NoteRun records the agent of a run in a directory that has no project.
func NoteRun(devDir, dir, agent string) error {
	if LastRun(devDir, dir) == agent {
		return nil
	}
	file := lastRunFile(devDir, dir)
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	return durable.WriteFile(file, []byte(agent))
}

func lastRunFile(devDir, dir string) string {
	return filepath.Join(localstate.LastRuns.Path(devDir), localstate.DirName(dir), "agent")
}
