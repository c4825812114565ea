package importer

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/hexrdev/hexrd/internal/durable"
)

// receipt lets an import recognize a hidden key that it stored before, although nobody can read that key back. It is a salted
// hash in the dev cluster's directory, whose reader has the cluster's CA and unseal keys anyway. A lost receipt costs one version.
type receipt struct {
	file string
	hash []byte
}

// version is a put's response or an entry of a list.
type version interface {
	GetScope() string
	GetPath() string
	GetVersion() uint64
	GetCreatedAt() *timestamppb.Timestamp
}

func receiptOf(devDir string, v version, value []byte) receipt {
	name := sha256.Sum256([]byte(v.GetScope() + " " + v.GetPath()))
	hash := sha256.Sum256(fmt.Appendf(nil, "%d %d %s", v.GetVersion(), v.GetCreatedAt().AsTime().UnixNano(), value))
	return receipt{filepath.Join(devDir, "imported", fmt.Sprintf("%x", name)), hash[:]}
}

func (r receipt) exists() bool {
	hash, err := os.ReadFile(r.file)
	return err == nil && bytes.Equal(hash, r.hash)
}

func (d Dev) keepReceipt(e *Entry) error {
	if d.Dir == "" || e.Stored.GetBinding() == nil {
		return nil
	}
	return KeepReceipt(d.Dir, e.Stored, e.Value)
}

// HasReceipt reports whether a receipt shows that a version of a hidden key has this value.
func HasReceipt(devDir string, v version, value []byte) bool {
	return receiptOf(devDir, v, value).exists()
}

// KeepReceipt lets later imports recognize a hidden key that was just put.
func KeepReceipt(devDir string, v version, value []byte) error {
	r := receiptOf(devDir, v, value)
	if err := durable.MakeDir(filepath.Dir(r.file)); err != nil {
		return err
	}
	return os.WriteFile(r.file, r.hash, 0o600)
}
