// Package vitals holds the health of a cluster's members.
package vitals
