// Package vitals holds the health of a cluster's members. It is below node and server, and both use it.
//
// A [Report] is what a node says about itself. Each part of the node writes its own fields of it, and [Own] has the parts that are
// outside the replica. An [Inquiry] asks other members for their reports. A [Table] has a node's own report and the latest one of each
// other voter, and its methods are pure functions.
//
// A table is seconds old. So a decision that can do harm, such as the choice of a successor, starts a new Inquiry instead.
// node/DESIGN.md says who decides what.
package vitals
