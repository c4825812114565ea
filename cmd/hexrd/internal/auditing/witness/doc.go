// Package witness has the audit's witnesses sign it: it takes checkpoints from the nodes to them, and their signatures
// back. Nodes never talk to witnesses themselves. The package keeps no state: each witness says which tree it saw last, and
// the nodes keep the newest checkpoint that was signed.
package witness
