// Package receipts recognizes the values of the dev cluster's hidden keys without reading them.
package receipts

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/quarantine"
	"github.com/hexrdev/hexrd/internal/bounded"
	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/internal/localstate"
)

// receipt lets hexrd recognize a version of a hidden key that it stored, without an audited read. It is a hash
// followed by its salt, in the dev cluster's directory, whose reader has the cluster's CA and unseal keys anyway.
type receipt []byte

func newReceipt(salt, value []byte) receipt {
	hash := sha256.Sum256(slices.Concat(salt, value))
	return append(hash[:], salt...)
}

// receiptFiles returns the file of a version's receipt, and the one in which 0.3.0 kept the latest hash without its salt.
func receiptFiles(devDir string, v quarantine.Version) (file, legacy string) {
	legacy = filepath.Join(localstate.Receipts.Path(devDir), fmt.Sprintf("%x", sha256.Sum256([]byte(v.GetScope()+" "+v.GetPath()))))
	return fmt.Sprintf("%s.%d", legacy, v.GetVersion()), legacy
}

// putSuffix marks the receipt of a key that no import has checked against its server's variables.
const putSuffix = ".put"

// readReceipt returns nil if there is none.
func readReceipt(devDir string, v *hexrv1.SecretInfo) receipt {
	file, _ := receiptFiles(devDir, v)
	if r, err := bounded.ReadFile(file+putSuffix, bounded.StateFile); err == nil {
		return r
	}
	return readCheckedReceipt(devDir, v)
}

// readCheckedReceipt finds only those that Keep wrote as checked.
func readCheckedReceipt(devDir string, v *hexrv1.SecretInfo) receipt {
	file, legacy := receiptFiles(devDir, v)
	if r, err := bounded.ReadFile(file, bounded.StateFile); err == nil {
		return r
	}
	if hash, err := bounded.ReadFile(legacy, bounded.StateFile); err == nil {
		return fmt.Appendf(hash, "%d %d ", v.GetVersion(), v.GetCreatedAt().AsTime().UnixNano())
	}
	return nil
}

func (r receipt) write(devDir string, v quarantine.Version, checked bool) error {
	file, _ := receiptFiles(devDir, v)
	if !checked {
		file += putSuffix
	}
	if err := durable.MakeDir(filepath.Dir(file)); err != nil {
		return err
	}
	return os.WriteFile(file, r, 0o600)
}

// Has reports whether a receipt shows that a version of a hidden key has this value.
func Has(devDir string, v *hexrv1.SecretInfo, value []byte) bool {
	return readReceipt(devDir, v).matches(value)
}

func (r receipt) matches(value []byte) bool {
	return len(r) > sha256.Size && bytes.Equal(r, newReceipt(r[sha256.Size:], value))
}

// isConclusive reports whether a mismatch rules a value out. A hash of 0.3.0, whose salt ends in a space, may be an earlier version's.
func (r receipt) isConclusive() bool { return len(r) > sha256.Size && r[len(r)-1] != ' ' }

// HasChecked is Has for a key whose binding fits the program's servers, so that an import of the same key may skip it.
func HasChecked(devDir string, v *hexrv1.SecretInfo, value []byte) bool {
	return readCheckedReceipt(devDir, v).matches(value)
}

// HasEarlier reports whether an earlier version of a hidden key had this value.
func HasEarlier(devDir string, v *hexrv1.SecretInfo, value []byte) bool {
	for version := v.GetVersion(); version > 1; version-- {
		if Has(devDir, &hexrv1.SecretInfo{Scope: v.GetScope(), Path: v.GetPath(), Version: version - 1}, value) {
			return true
		}
	}
	return false
}

// Salt is shared by the receipts of one import, so that a Finder hashes a text once for all of its keys.
type Salt string

// NewSalt returns a random one.
func NewSalt() Salt { return Salt(rand.Text()) }

// Keep writes the receipt for a version. checked is as for HasChecked.
func Keep(devDir string, v quarantine.Version, salt Salt, value []byte, checked bool) error {
	return newReceipt([]byte(salt), value).write(devDir, v, checked)
}

// Copy gives a version the receipt of the one that it was copied from.
func Copy(devDir string, from *hexrv1.SecretInfo, to quarantine.Version) error {
	return readReceipt(devDir, from).write(devDir, to, false)
}
