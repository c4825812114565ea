// Package overload keeps a node useful when it gets more calls than it can answer.
//
// Accepting a call costs a good part of what answering it does. A node that accepted everything would spend its time on calls whose
// callers leave before the answer, and raft's heartbeats would wait behind that work. So a node that has fallen hopelessly behind
// sheds: it bounds the accesses in flight, and refuses further calls before it decodes them.
//
// Gate counts the accesses and applies the bound, decide says when there is one, and Probe tells whether the node is short of CPU.
package overload
