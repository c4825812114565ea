package main

import (
	"io"
	"path/filepath"
	"regexp"
	"sync/atomic"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// lateReader is a log whose first write takes longer than a service waits for it. A direct write would overtake that one.
type lateReader struct {
	testcluster.Buffer
	begun atomic.Bool
}

func (r *lateReader) Write(line []byte) (int, error) {
	if !r.begun.Swap(true) {
		<-time.After(200 * time.Millisecond)
	}
	return r.Buffer.Write(line)
}

func TestAServicesErrorFollowsItsQueuedLines(t *testing.T) {
	var log lateReader
	args := []string{"broker", "--upstream-proxy", "http://ann:x@proxy.invalid", "--check", "--listen", filepath.Join(t.TempDir(), "none")}
	code := execute(t.Context(), args, nil, &log, &log)
	if want := regexp.MustCompile(`^\{.*can read the login.*\nhexrd: the broker is .*\n$`); code != exit.Unavailable || !want.MatchString(log.String()) {
		t.Errorf("exit code %d: %s", code, log.String())
	}
}

func TestAServiceLogsWhileNobodyReadsItsOutput(t *testing.T) {
	var log testcluster.Buffer
	unread, stdout := io.Pipe()
	root := &cobra.Command{}
	root.SetOut(stdout)
	root.SetErr(&log)
	service := startService(root)
	defer closeService(root)
	defer func() { _ = unread.Close() }()
	root.Println("a result")
	root.PrintErrln("an error")
	service.Flush()
	if log.String() != "an error\n" {
		t.Errorf("the log has %q", log.String())
	}
}
