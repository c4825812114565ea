// Package model says what a secret is to its clients, for porcupine and for the
// replay of audit rows: both use the same step.
package model

import (
	"fmt"

	"github.com/hexrdev/hexrd/jepsen/history"
)

// Secret is the state of one path in one scope. The zero value is a secret that
// was never put.
type Secret struct {
	Version uint64 // the latest
	Value   string // of the latest version
	Deleted bool
}

// Live reports whether a get finds the secret.
func (s Secret) Live() bool { return s.Version > 0 && !s.Deleted }

// Step returns the secret after an operation, and whether the client's result fits. An operation without a decided
// outcome always fits.
func (s Secret) Step(o *history.Op) (Secret, bool) {
	next, outcome := s.apply(o)
	if !o.Decided() {
		return next, true
	}
	if o.Outcome != outcome {
		return next, false
	}
	if outcome != history.OK {
		return next, true
	}
	switch o.Kind {
	case history.Get:
		return next, o.Got == next.Value && o.Version == next.Version
	default:
		return next, o.Version == next.Version
	}
}

// Copy is Step for a decided copy of source to s. raced says that the source was another when the copy was prepared, which lets
// the copy fail.
func (s Secret) Copy(source Secret, raced bool, o *history.Op) (Secret, bool) {
	switch {
	case !source.Live():
		return s, o.Outcome == history.NotFound
	case s.Version != 0, raced && o.Outcome == history.Conflict:
		return s, o.Outcome == history.Conflict
	}
	return Secret{Version: 1, Value: source.Value}, o.Outcome == history.OK && o.Version == 1
}

// apply returns the secret after an operation, and the outcome that its client should see.
func (s Secret) apply(o *history.Op) (Secret, history.Outcome) {
	switch o.Kind {
	case history.Get:
		if !s.Live() {
			return s, history.NotFound
		}
	case history.Put:
		if o.Expected != nil && *o.Expected != s.current() {
			return s, history.Conflict
		}
		return Secret{Version: s.Version + 1, Value: o.Value}, history.OK
	case history.Delete:
		if !s.Live() {
			return s, history.NotFound
		}
		s.Deleted = true
	case history.Undelete:
		switch {
		case s.Version == 0:
			return s, history.NotFound
		case !s.Deleted:
			return s, history.Conflict
		}
		s.Deleted = false
	}
	return s, history.OK
}

// current returns the version that a conditional put compares with: 0 if the secret is not live.
func (s Secret) current() uint64 {
	if s.Live() {
		return s.Version
	}
	return 0
}

func (s Secret) String() string {
	switch {
	case s.Version == 0:
		return "none"
	case s.Deleted:
		return fmt.Sprintf("v%d deleted", s.Version)
	}
	return fmt.Sprintf("v%d %s", s.Version, s.Value)
}
