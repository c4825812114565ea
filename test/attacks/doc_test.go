// Package attacks is tests alone: each row of the table in docs/attacks.md is a class of known
// vulnerability that is tried on a running node, and fuzzers send one anything, as any class
// of caller.
package attacks
