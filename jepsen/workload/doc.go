// Package workload has the clients of a cluster under test, and records their calls. Each call carries a trace id of
// its own, by which the checkers find its audit rows.
package workload
