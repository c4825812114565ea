package fsm

import (
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/lazyregexp"
)

// isForPreset reports whether a binding is for one of these services. A self-hosted server's binding names no service, but has
// the preset's user for git.
func isForPreset(b *fsmpb.Binding, presets []*fsmpb.Binding) bool {
	return slices.ContainsFunc(presets, func(preset *fsmpb.Binding) bool {
		return b.GetService() == preset.GetService() || gitUser(b) != "" && gitUser(b) == gitUser(preset)
	})
}

func gitUser(b *fsmpb.Binding) string {
	for _, t := range b.GetTargets() {
		if t.GetPlace() == fsmpb.Target_PLACE_BASIC {
			return t.GetName()
		}
	}
	return ""
}

// onlyReads reports whether a read-only key allows a request that has matched this target. A database session has no method.
func onlyReads(op *fsmpb.Use, target *fsmpb.Target) bool {
	switch op.GetMethod() {
	case "GET", "HEAD":
		return true
	case "POST": // git uses the targets with basic authentication
		return target.GetPlace() == fsmpb.Target_PLACE_BASIC && isGitFetch(op.GetUrlPath())
	}
	return false
}

// repositorySegment has nothing that a server could decode or skip. It excludes "..", and the "-" that starts GitLab's other routes.
var repositorySegment = lazyregexp.New(`^[.-]*\w[\w.-]*$`)

// isGitFetch matches /OWNER/REPO/git-upload-pack, and other depths only after .git. The suffix would not be enough, because routes
// that write can end in a name that the agent chooses, such as a file's.
func isGitFetch(path string) bool {
	repository, found := strings.CutSuffix(strings.TrimPrefix(path, "/"), "/git-upload-pack")
	segments := strings.Split(repository, "/")
	return found && (len(segments) == 2 || strings.HasSuffix(repository, ".git")) && !strings.EqualFold(segments[0], "api") &&
		!slices.ContainsFunc(segments, func(s string) bool { return !repositorySegment.MatchString(s) })
}
