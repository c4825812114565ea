// Package auditreview is what an auditor finds out from the record of accesses: whether it is one history that nobody changed,
// and who used which secrets.
package auditreview
