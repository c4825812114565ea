package remote

import (
	"bytes"
	"debug/elf"
	"fmt"
	"os"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/bounded"
)

// machines maps the output of `uname -sm` to the programs that run there.
var machines = map[string]elf.Machine{
	"Linux x86_64": elf.EM_X86_64, "Linux aarch64": elf.EM_AARCH64, "Linux riscv64": elf.EM_RISCV, "Linux ppc64le": elf.EM_PPC64, "Linux s390x": elf.EM_S390,
}

// awaitReceiver returns once Receive runs on the host. It copies hexrd there if the host asks for it.
func (s *session) awaitReceiver(binary string) error {
	r, err := s.next()
	if err != nil || r.Platform == "" {
		return err
	}
	program, err := programFor(r.Platform, binary)
	if err != nil {
		return exit.WrongUsage(err)
	}
	_, _ = fmt.Fprintln(s.in, len(program)) // if ssh has exited, next says why
	_, _ = s.in.Write(program)
	if _, err := s.next(); err != nil {
		return fmt.Errorf("copy hexrd and start it, which needs a build that has --ssh: %w", err)
	}
	return nil
}

// maxProgram is about five times the size of hexrd.
const maxProgram = 512 << 20

// programFor reads the first that fits the platform, of binary and this program. So one command can serve two kinds of hosts.
func programFor(platform, binary string) ([]byte, error) {
	machine, known := machines[platform]
	if !known {
		return nil, fmt.Errorf("the host runs %q, but --ssh needs 64-bit Linux", platform)
	}
	self, _ := os.Executable()
	for _, name := range []string{binary, self} {
		if name == "" {
			continue
		}
		program, err := bounded.ReadFile(name, maxProgram)
		if err != nil {
			return nil, err
		}
		switch header, err := elf.NewFile(bytes.NewReader(program)); {
		case err == nil && header.Machine == machine:
			return program, nil
		case err != nil && name == binary:
			return nil, fmt.Errorf("%s is not a Linux program: set --binary to a hexrd for %s", binary, platform)
		}
	}
	return nil, fmt.Errorf("the host needs a hexrd for %s: set --binary to one", platform)
}
