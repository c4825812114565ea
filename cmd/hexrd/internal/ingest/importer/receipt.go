package importer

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
	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/internal/localstate"
)

// receipt lets hexrd recognize a version of a hidden key that it stored, although nobody can read that key back. It is a hash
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
	if r, err := os.ReadFile(file + putSuffix); err == nil {
		return r
	}
	return readCheckedReceipt(devDir, v)
}

// readCheckedReceipt finds only those of a Recorder that is Checked.
func readCheckedReceipt(devDir string, v *hexrv1.SecretInfo) receipt {
	file, legacy := receiptFiles(devDir, v)
	if r, err := os.ReadFile(file); err == nil {
		return r
	}
	if hash, err := os.ReadFile(legacy); err == nil {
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

// HasReceipt reports whether a receipt shows that a version of a hidden key has this value.
func HasReceipt(devDir string, v *hexrv1.SecretInfo, value []byte) bool {
	return readReceipt(devDir, v).matches(value)
}

func (r receipt) matches(value []byte) bool {
	return len(r) > sha256.Size && bytes.Equal(r, newReceipt(r[sha256.Size:], value))
}

// isConclusive reports whether a mismatch rules a value out. A hash of 0.3.0, whose salt ends in a space, may be an earlier version's.
func (r receipt) isConclusive() bool { return len(r) > sha256.Size && r[len(r)-1] != ' ' }

func (r Recorder) keepReceipt(v quarantine.Version, value []byte) error {
	return newReceipt([]byte(rand.Text()), value).write(r.DevDir, v, r.Checked)
}
