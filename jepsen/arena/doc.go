// Package arena runs the cluster under test: real node processes, each with its own address, clock, data directory and
// identity. Like a supervisor, it restarts a process that ends, unless a fault keeps the node down.
package arena
