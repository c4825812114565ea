// Package succession decides when a leader should hand over, that is, transfer leadership to another voter. Raft alone keeps any
// leader that sends heartbeats, even one that serves nobody.
//
// [Decide] says whether the leader has a reason to hand over, called a [Symptom], and which voter should succeed it. [Best] chooses
// the successor of a leader that must go anyway, for example because it is stopping. Both functions are pure: the node gathers the
// facts, and acts on the result.
//
// The scenarios in testdata show each rule at work, and docs/decisions/0013-sick-nodes.md has the reasons.
package succession
