package remote

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOnlyAFittingProgramIsCopied(t *testing.T) {
	t.Parallel()
	header := elf.Header64{Machine: uint16(elf.EM_S390), Version: 1}
	copy(header.Ident[:], elf.ELFMAG+"\x02\x02\x01")
	s390 := filepath.Join(t.TempDir(), "hexrd")
	program, err := binary.Append(nil, binary.BigEndian, header)
	if err = errors.Join(err, os.WriteFile(s390, program, 0o600)); err != nil {
		t.Fatal(err)
	}
	if got, err := programFor("Linux s390x", s390); !bytes.Equal(got, program) {
		t.Error("--binary was not chosen:", err)
	}
	for _, c := range []struct{ platform, binary, want string }{
		{"Linux s390x", "", "set --binary"},
		{"Linux ppc64le", s390, "set --binary"},
		{"Linux x86_64", "binary_test.go", "not a Linux program"},
		{"Darwin arm64", "", "needs 64-bit Linux"},
	} {
		if _, err := programFor(c.platform, c.binary); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v: %v", c, err)
		}
	}
}
