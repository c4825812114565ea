// Package remote installs a directory of `hexrd cert` on another machine, through the system's ssh. The identity's private key is
// made there, and the CA's stays here. One connection carries it all, as lines of JSON:
//
//	host: its platform                          only if its hexrd is missing or too old
//	here: a size, and a hexrd of that size      which runs from a temporary directory
//	host: an empty reply
//	here: an order, to look at
//	host: what it has, and a fresh public key
//	here: the order, to carry out               if needed, with a certificate for that key
//	host: each step, and then done
//
// The two ends may be different releases, so fields are only ever added.
package remote

import "github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/install"

// ReceiveCommand is the hidden command that calls Receive.
const ReceiveCommand = "receive-install"

const (
	replyMark = "hexrd-reply:" // tells replies from what a login script prints
	maxReply  = 1 << 20
	maxOrders = 256 << 20
)

type order struct {
	Parcel install.Parcel
	NewKey bool // the parcel's certificate is for the key that the host offered
	DryRun bool
}

type reply struct {
	Platform  string           `json:",omitzero"` // as `uname -sm` prints it
	Found     install.Presence `json:",omitzero"`
	PublicKey []byte           `json:",omitzero"` // PKIX
	Step      string           `json:",omitzero"`
	Done      bool             `json:",omitzero"`
	Error     string           `json:",omitzero"`
	Usage     bool             `json:",omitzero"` // the error is an exit.ErrUsage
}
