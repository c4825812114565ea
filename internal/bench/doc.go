// Package bench puts a load on a cluster through the Go client. It measures throughput, latency, and the nodes' use of
// CPU and memory. test/bench/tables uses it for test/bench/RESULTS.md.
package bench
