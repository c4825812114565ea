// Package bench puts a load on a cluster through the Go client. It measures throughput, latency, and the nodes' use of
// CPU and memory. The program in tables uses it for docs/performance.md.
package bench
