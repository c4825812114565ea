package binding

import (
	"errors"
	"net/url"
	"regexp"
	"strings"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// placeholderMark is hexrv1.PlaceholderMark, which fsm may not import.
const placeholderMark = "hexr~"

var (
	beforeInSegment = regexp.MustCompile(`^[\w.:=@-]*$`) // needs no escaping
	placeholderEnd  = regexp.MustCompile(placeholderMark + `[\w.~-]+$`)
)

func inPath(t *fsmpb.Target) bool { return t.GetPlace() == fsmpb.Target_PLACE_PATH }

func checkSegment(t *fsmpb.Target) error {
	switch {
	case t.GetName() != "":
		return errors.New("name: a path segment has none; use prefix and before")
	case !beforeInSegment.MatchString(t.GetBefore()):
		return errors.New("before: in a path segment, use only letters, digits and . _ - : = @")
	}
	return nil
}

// hasSegment reports whether the segment directly below a target's prefix starts with its text and ends with a placeholder.
// The path must be unambiguous even without a prefix, or a server might read the value at another position.
func hasSegment(t *fsmpb.Target, path string) bool {
	rest, below := strings.CutPrefix(path, t.GetPrefix()+"/")
	escaped, _, _ := strings.Cut(rest, "/")
	segment, _ := url.PathUnescape(escaped) // unambiguous refuses a bad escape
	placeholder, found := strings.CutPrefix(segment, t.GetBefore())
	return below && found && placeholderEnd.MatchString(placeholder) && unambiguous(path)
}
