// Package check looks for violations in a history and its audit rows. The checkers are independent of each other.
package check
