package fsm

import "strings"

const maxPath = 512

// Path names a secret within a scope.
type Path string

// ParsePath reads a path, or returns ErrPath.
func ParsePath(s string) (Path, error) {
	if len(s) > maxPath || !validSegments(s) {
		return "", ErrPath
	}
	return Path(s), nil
}

// validSegments checks the path of a secret or of a SPIFFE ID: one or more segments, separated by slashes.
func validSegments(path string) bool {
	for segment := range strings.SplitSeq(path, "/") {
		if !validIDSegment(segment) {
			return false
		}
	}
	return true
}

// ParsePrefix reads the beginning of a path, which may be empty or end within a
// segment.
func ParsePrefix(s string) (string, error) {
	if len(s) > maxPath {
		return "", ErrPath
	}
	for i := range len(s) {
		if !wordByte(s[i]) && s[i] != '/' {
			return "", ErrPath
		}
	}
	return s, nil
}
