package process

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// asThreads makes the test binary a program that begins as a node does, and prints
// the timer slack of some of its threads.
const asThreads = "HEXRD_TEST_THREADS"

const someThreads = 8

// asChild makes the test binary a program that begins as a node does, says so, and waits for a signal.
const asChild = "HEXRD_TEST_CHILD"

func TestMain(m *testing.M) {
	if os.Getenv(asChild) != "" {
		runChild()
	}
	if os.Getenv(asThreads) == "" {
		os.Exit(m.Run())
	}
	if err := runThreads(); err != nil {
		panic(err)
	}
}

func runThreads() error {
	if err := Reexec(); err != nil {
		return err
	}
	slacks := make([]int, someThreads)
	var all, begun sync.WaitGroup
	begun.Add(someThreads)
	for i := range slacks {
		all.Go(func() {
			runtime.LockOSThread()
			begun.Done()
			begun.Wait() // each has a thread of its own
			slacks[i], _ = unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
		})
	}
	all.Wait()
	fmt.Println(strings.Trim(fmt.Sprint(slacks), "[]"))
	return nil
}

func runChild() {
	for i := 0; i < 20 && unix.Gettid() == os.Getpid(); i++ { // leave the first thread, as a goroutine may at any time
		moved := make(chan struct{})
		go func() { runtime.LockOSThread(); close(moved); _ = unix.Pause() }()
		<-moved
	}
	if err := Reexec(); err != nil {
		panic(err)
	}
	fmt.Println("running")
	for {
		_ = unix.Pause()
	}
}

// TestEndsWithItsParent: a node that has begun again still gets the signal that `hexrd dev` ordered for its own death.
func TestEndsWithItsParent(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, os.Args[0])
	cmd.Env = append(os.Environ(), asChild+"=1", traceback+"=all")
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // and not unlocked: the parent thread ends with its goroutine
		err := cmd.Start()
		if err == nil {
			_, err = out.Read(make([]byte, 16))
		}
		started <- err
	}()
	if err := <-started; err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); cmd.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGTERM {
		t.Errorf("the child outlived its parent: %v", err)
	}
}

// TestTimersMayBeLate: all threads of a node have the slack, or what it was given.
func TestTimersMayBeLate(t *testing.T) {
	t.Parallel()
	for given, want := range map[int]int{kernelSlack: timerSlack, 70_000: 70_000} {
		out := withSlack(t, given)
		if got := strings.Fields(out); !slices.Equal(got, slices.Repeat([]string{fmt.Sprint(want)}, someThreads)) {
			t.Errorf("begun with %d ns: %q, want %d", given, out, want)
		}
	}
}

// withSlack runs the program as a child of a thread that has a timer slack, which
// the child inherits.
func withSlack(t *testing.T, ns int) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), os.Args[0])
	cmd.Env = append(os.Environ(), asThreads+"=1")
	runtime.LockOSThread() // and not unlocked: the thread ends with its goroutine
	if err := unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(ns), 0, 0, 0); err != nil {
		t.Fatal(err)
	}
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	return string(out)
}
