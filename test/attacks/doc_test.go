// Package attacks is tests alone: each row of README.md's "Attacks on a node" is a class of known
// vulnerability that is tried on a running node, and fuzzers send one anything, as any class
// of caller.
package attacks
