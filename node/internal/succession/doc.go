// Package succession decides who leads. Raft alone keeps any leader that sends heartbeats, even one that serves nobody.
//
// [Decide] says whether a leader should hand over, and [Best] says to whom. Both are pure: the node gathers the facts, and acts on the
// result. The scenarios in testdata show each rule at work, and docs/decisions/0013-sick-nodes.md has the reasons.
package succession
