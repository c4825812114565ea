package sandbox

import (
	"encoding/binary"
	"errors"
	"runtime"
	"slices"

	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"
)

// auditArch has the architectures that the filter supports. They are little-endian.
var auditArch = map[string]uint32{"amd64": unix.AUDIT_ARCH_X86_64, "arm64": unix.AUDIT_ARCH_AARCH64}

// Offsets in struct seccomp_data. The filter reads the low half of an argument, since the kernel ignores the rest of these.
const (
	offsetCall, offsetArch = 0, 4
	offsetArg0, offsetArg1 = 16, 24

	firstX32Call = 0x40000000
)

func findBubblewrap() (string, error) {
	if auditArch[runtime.GOARCH] == 0 {
		return "", errors.New("the sandbox works only on amd64 and arm64: run without it, using --sandbox=false")
	}
	if path := systemProgram("bwrap"); path != "" {
		return path, nil
	}
	return "", errors.New("the sandbox needs bwrap in /usr/bin or /usr/local/bin: install it, as with `sudo apt install bubblewrap` or `sudo dnf install bubblewrap`")
}

// filterProgram refuses what namespaces do not confine: typing into the terminal, kernel keyrings, and sockets to a virtual
// machine's host. It also refuses the ways around a filter, which are other ABIs and io_uring.
func filterProgram() []bpf.Instruction {
	type code = []bpf.Instruction
	load := func(offset uint32) code { return code{bpf.LoadAbsolute{Off: offset, Size: 4}} }
	refuse := func(test bpf.JumpTest, values ...uint32) (c code) {
		for _, value := range values {
			c = append(c, bpf.JumpIf{Cond: test, Val: value, SkipFalse: 1}, bpf.RetConstant{Val: unix.SECCOMP_RET_ERRNO | uint32(unix.EPERM)})
		}
		return c
	}
	refuseArgument := func(call, offset, value uint32) code {
		return slices.Concat(load(offsetCall), code{bpf.JumpIf{Cond: bpf.JumpEqual, Val: call, SkipFalse: 3}}, load(offset), refuse(bpf.JumpEqual, value))
	}
	return slices.Concat(
		load(offsetArch), refuse(bpf.JumpNotEqual, auditArch[runtime.GOARCH]),
		load(offsetCall), refuse(bpf.JumpGreaterOrEqual, firstX32Call),
		refuse(bpf.JumpEqual, unix.SYS_ADD_KEY, unix.SYS_REQUEST_KEY, unix.SYS_KEYCTL, unix.SYS_IO_URING_SETUP),
		refuseArgument(unix.SYS_IOCTL, offsetArg1, unix.TIOCSTI),
		refuseArgument(unix.SYS_IOCTL, offsetArg1, unix.TIOCLINUX),
		refuseArgument(unix.SYS_SOCKET, offsetArg0, unix.AF_VSOCK),
		code{bpf.RetConstant{Val: unix.SECCOMP_RET_ALLOW}},
	)
}

func seccompFilter() ([]byte, error) {
	raw, err := bpf.Assemble(filterProgram())
	if err != nil {
		return nil, err
	}
	return binary.Append(nil, binary.NativeEndian, raw)
}
