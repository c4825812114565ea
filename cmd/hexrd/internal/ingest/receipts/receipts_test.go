package receipts

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"google.golang.org/protobuf/types/known/timestamppb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

func TestReleasedReceiptSurvivesARollback(t *testing.T) {
	dir, hash := t.TempDir(), sha256.Sum256([]byte("1 7 key"))
	if err := os.Mkdir(filepath.Join(dir, "imported"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(fmt.Sprintf("%s/imported/%x", dir, sha256.Sum256([]byte("scope K"))), hash[:], 0o600); err != nil {
		t.Fatal(err)
	}
	version := func(n uint64) *hexrv1.SecretInfo {
		return &hexrv1.SecretInfo{Scope: "scope", Path: "K", Version: n, CreatedAt: &timestamppb.Timestamp{Nanos: 7}}
	}
	if err := Copy(dir, version(1), version(3)); err != nil {
		t.Fatal(err)
	}
	for n, want := range map[uint64]bool{1: true, 2: false, 3: true} {
		if Has(dir, version(n), []byte("key")) != want || Has(dir, version(n), []byte("other")) {
			t.Errorf("version %d: the receipt should match its key (%t), and no other", n, want)
		}
	}
}
