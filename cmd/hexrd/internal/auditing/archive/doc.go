// Package archive keeps a cluster's audit in a folder or bucket, where it needs no node: in the layout of C2SP
// tlog-tiles, which standard tools check, with the rows beside it.
//
//	checkpoint                   signed by the log; all that it covers is there
//	witnessed                    the newest checkpoint that witnesses signed, too; it may be older
//	tile/LEVEL/INDEX             256 hashes of the audit tree
//	tile/entries/INDEX           256 entries: the hashes of 256 rows
//	rows/INDEX                   256 rows, in clear or sealed with age
//	readers                      the public keys that rows are sealed for
//	progress                     how far an archiver came that has not reached its checkpoint yet
//
// INDEX is written as x001/x234/567. A file that is not full yet has .p/WIDTH behind its name.
package archive
