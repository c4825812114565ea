// Package progress shows how far a long command has come, on one line of a terminal.
package progress

import (
	"fmt"
	"io"
	"time"
)

const (
	eraseLine   = "\r\x1b[K"
	redrawEvery = 200 * time.Millisecond
)

// Line is a line that each update overwrites. A nil Line shows nothing. It is not safe for concurrent use.
type Line struct {
	terminal io.Writer
	drawn    time.Time
	visible  bool
}

// New returns a Line on terminal, or nil if terminal is nil.
func New(terminal io.Writer) *Line {
	if terminal == nil {
		return nil
	}
	return &Line{terminal: terminal}
}

// Showf replaces the text, unless the line was drawn a moment ago. The text must be printable, and too short to wrap.
func (l *Line) Showf(format string, args ...any) {
	if l == nil || time.Since(l.drawn) < redrawEvery {
		return
	}
	l.drawn, l.visible = time.Now(), true
	_, _ = io.WriteString(l.terminal, eraseLine+fmt.Sprintf(format, args...))
}

// Clear erases the line. Call it before anything else is printed. A later Showf draws the line again.
func (l *Line) Clear() {
	if l == nil || !l.visible {
		return
	}
	l.visible = false
	_, _ = io.WriteString(l.terminal, eraseLine)
}
