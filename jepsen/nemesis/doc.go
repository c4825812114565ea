// Package nemesis has the faults, each of which undoes itself, and the loops that inject them. A seed determines its
// random choices, but they also depend on the cluster's state at each moment, such as which node leads.
package nemesis
