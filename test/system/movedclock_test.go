package system

import (
	"debug/elf"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/internal/testdisk"
)

// movedClock is a copy of hexrd whose wall clock a test moves, in all its processes at once. Their timers are not affected.
//
// The fault points' clock would not do, because crypto/x509 calls time.Now. libfaketime would not either, because Go does not use
// libc. So the copy has another time.now, which adds the modification time of the program's own file to the system's time.
type movedClock struct{ program string }

// movedNow is that function for linux/amd64. It returns the seconds in AX, their nanoseconds in BX, and the monotonic time in CX.
const movedNow = "" +
	"\x48\x8d\x3d\x3e\x00\x00\x00" + //     lea  rdi, [the path after this code]
	"\x48\x8d\xb4\x24\x40\xff\xff\xff" + // lea  rsi, [rsp-192]   ; room for each call's result
	"\xb8\x04\x00\x00\x00\x0f\x05" + //     stat(rdi, rsi)
	"\x48\x8b\x56\x58" + //                 mov  rdx, [rsi+88]    ; st_mtime
	"\x31\xff" + //                         xor  edi, edi         ; CLOCK_REALTIME
	"\xb8\xe4\x00\x00\x00\x0f\x05" + //     clock_gettime(edi, rsi)
	"\x48\x03\x16" + //                     add  rdx, [rsi]
	"\x48\x8b\x5e\x08" + //                 mov  rbx, [rsi+8]
	"\xbf\x01\x00\x00\x00" + //             mov  edi, 1           ; CLOCK_MONOTONIC
	"\xb8\xe4\x00\x00\x00\x0f\x05" + //     clock_gettime(edi, rsi)
	"\x48\x69\x0e\x00\xca\x9a\x3b" + //     imul rcx, [rsi], 1e9
	"\x48\x03\x4e\x08" + //                 add  rcx, [rsi+8]
	"\x48\x89\xd0" + //                     mov  rax, rdx
	"\xc3" + //                             ret
	"/proc/self/exe\x00"

// newMovedClock returns a clock that shows the real time. It skips the test on other platforms.
func newMovedClock(t *testing.T) movedClock {
	t.Helper()
	if runtime.GOOS != "linux" || runtime.GOARCH != "amd64" {
		t.Skip("the clock can be moved only on linux/amd64")
	}
	file, err := elf.Open(binary(t))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = file.Close() }()
	symbols, err := file.Symbols()
	at := slices.IndexFunc(symbols, func(s elf.Symbol) bool { return s.Name == "time.now" })
	if at < 0 || symbols[at].Size < uint64(len(movedNow)) {
		t.Fatalf("the program has no time.now that can be replaced: %v", err)
	}
	content, err := os.ReadFile(binary(t))
	if err != nil {
		t.Fatal(err)
	}
	text := file.Section(".text")
	copy(content[symbols[at].Value-text.Addr+text.Offset:], movedNow)
	c := movedClock{filepath.Join(t.TempDir(), "hexrd")}
	if err := testdisk.WriteExecutable(c.program, content); err != nil {
		t.Fatal(err)
	}
	c.moveToDay(t, 0)
	return c
}

// moveToDay puts the clock that many days ahead of the real time.
func (c movedClock) moveToDay(t *testing.T, day int64) {
	t.Helper()
	if err := os.Chtimes(c.program, time.Time{}, time.Unix(day*24*60*60, 0)); err != nil {
		t.Fatal(err)
	}
}
