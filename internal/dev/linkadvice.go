package dev

import (
	"fmt"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// LinkAdvice is for a file with placeholders whose keys the agent lacks. It says how to use the project that may have rewritten the
// file, and is empty if the dev cluster in dir has no such project.
func LinkAdvice(dir, agent string) (advice string) {
	projects, _ := LoadProjects(dir) // the command has read them before
	var moved []string
	for _, p := range projects {
		switch {
		case p.Agent == agent || len(p.Rewritten) == 0:
		case p.IsMissing():
			moved = append(moved, fmt.Sprintf("If this project has moved from %s, run `hexrd project link %s`", hexrv1.Printable(p.Dir), p.Agent))
		default:
			advice = "If the file comes from a project in `hexrd project list`, run `hexrd project link AGENT`"
		}
	}
	if len(moved) > 0 {
		return strings.Join(moved, ". ")
	}
	return advice
}
