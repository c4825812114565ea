package sandbox

import (
	"encoding/binary"
	"runtime"
	"testing"

	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"
)

func TestFilter(t *testing.T) {
	vm, err := bpf.NewVM(filterProgram())
	if err != nil {
		t.Fatal(err)
	}
	own := auditArch[runtime.GOARCH]
	for name, c := range map[string]struct {
		arch, call, arg0, arg1 uint32
		allowed                bool
	}{
		"read":        {own, unix.SYS_READ, unix.AF_VSOCK, unix.TIOCSTI, true},
		"window size": {own, unix.SYS_IOCTL, 0, unix.TIOCGWINSZ, true},
		"TCP":         {own, unix.SYS_SOCKET, unix.AF_INET, 0, true},
		"TIOCSTI":     {own, unix.SYS_IOCTL, 0, unix.TIOCSTI, false},
		"TIOCLINUX":   {own, unix.SYS_IOCTL, 0, unix.TIOCLINUX, false},
		"vsock":       {own, unix.SYS_SOCKET, unix.AF_VSOCK, 0, false},
		"add_key":     {own, unix.SYS_ADD_KEY, 0, 0, false},
		"request_key": {own, unix.SYS_REQUEST_KEY, 0, 0, false},
		"keyctl":      {own, unix.SYS_KEYCTL, 0, 0, false},
		"io_uring":    {own, unix.SYS_IO_URING_SETUP, 0, 0, false},
		"x32":         {own, firstX32Call | unix.SYS_READ, 0, 0, false},
		"i386":        {unix.AUDIT_ARCH_I386, unix.SYS_READ, 0, 0, false},
	} {
		const high = 1 // must not hide an argument
		data, _ := binary.Append(nil, binary.BigEndian, []uint32{c.call, c.arch, 0, 0, c.arg0, high, c.arg1, high})
		if got, err := vm.Run(data); err != nil || (got == unix.SECCOMP_RET_ALLOW) != c.allowed {
			t.Errorf("%s: %#x, %v", name, got, err)
		}
	}
}
