package program

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/presets"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestFilesFollowAfterABlock: a program runs on for months after something stopped its files for a minute.
func TestFilesFollowAfterABlock(t *testing.T) {
	t.Parallel()
	dir := memoryDir(t)
	c := testcluster.Start(t, 1)
	provisioner := c.Client("/hexr/provisioner/acme/ann")
	put := func(value string, b *hexrv1.Binding) {
		t.Helper()
		if _, err := provisioner.Put(t.Context(), "key", []byte(value), client.PutOptions{Scope: "spiffe://hexr.cloud/agent/acme/bot/*", Binding: b}); err != nil {
			t.Fatal(err)
		}
	}
	put("one", nil)
	file := filepath.Join(dir, "key")
	files, err := ParseFiles([]string{file + "=key"})
	if err != nil {
		t.Fatal(err)
	}
	log := &testcluster.Buffer{}
	life := newLifetime(t.Context())
	defer life.close()
	if err := files.start(t.Context(), life, c.Client("/agent/acme/bot/main"), log); err != nil {
		t.Fatal(err)
	}
	if err := c.Operator.Block(t.Context(), "agent/acme/bot"); err != nil {
		t.Fatal(err)
	}
	testcluster.Until(t, "the user to hear of the block", func() bool { return strings.Contains(log.String(), "cannot update the files") })
	put("two", nil)
	if err := c.Operator.Unblock(t.Context(), "agent/acme/bot"); err != nil {
		t.Fatal(err)
	}
	testcluster.Until(t, "the file to have the new value", func() bool {
		value, err := os.ReadFile(file)
		return err == nil && string(value) == "two"
	})

	openai, _ := presets.FindPublic("openai")
	put("sk-real-1234567890", openai.Binding())
	testcluster.Until(t, "the file to go, since only brokers may use its secret now", func() bool {
		_, err := os.Stat(file)
		return os.IsNotExist(err)
	})
}

// TestFilesStartAgain: while `hexrd files` did not run, one of its keys moved to the broker.
func TestFilesStartAgain(t *testing.T) {
	t.Parallel()
	c, file := testcluster.Start(t, 1), filepath.Join(memoryDir(t), "key")
	openai, _ := presets.FindPublic("openai")
	o := client.PutOptions{Scope: "spiffe://hexr.cloud/agent/acme/bot/*", Binding: openai.Binding()}
	_, err1 := c.Client("/hexr/provisioner/acme/ann").Put(t.Context(), "key", []byte("sk-real-1234567890"), o)
	files, err2 := ParseFiles([]string{file + "=key"})
	if err := errors.Join(err1, err2, os.WriteFile(file, []byte("the old key"), 0o600)); err != nil {
		t.Fatal(err)
	}
	agent, ended := c.Client("/agent/acme/bot/main"), make(chan error, 1)
	life := newLifetime(t.Context())
	defer life.close()
	life.run(func(ctx context.Context) { ended <- files.Keep(ctx, agent, io.Discard) })
	select {
	case err := <-ended:
		t.Fatal(err)
	case <-files.first:
	}
	if _, err := os.Stat(file); !os.IsNotExist(err) {
		t.Errorf("the old key stays: %v", err)
	}
}

// TestFilesKeepAValueOutOfTheAudit: somebody writes FILE=VALUE, as for Docker.
func TestFilesKeepAValueOutOfTheAudit(t *testing.T) {
	t.Parallel()
	const value = "sk-live-sentinel"
	files, err := ParseFiles([]string{filepath.Join(memoryDir(t), "key") + "=" + value})
	if err != nil {
		t.Fatal(err)
	}
	c, log := testcluster.Start(t, 1), &testcluster.Buffer{}
	life := newLifetime(t.Context())
	defer life.close()
	err = files.start(t.Context(), life, c.Client("/agent/acme/bot/main"), log)
	if err == nil || strings.Contains(err.Error()+log.String(), value) {
		t.Errorf("%v: %s", err, log.String())
	}
	if page, err := c.Operator.AuditPage(t.Context(), &hexrv1.QueryRequest{Path: value}); err != nil || len(page.GetRows()) > 0 {
		t.Errorf("the audit has %v, %v", page.GetRows(), err)
	}
}

// TestTypoLeavesTheFile: the path is mistyped, and a file of that name is there.
func TestTypoLeavesTheFile(t *testing.T) {
	t.Parallel()
	file := filepath.Join(memoryDir(t), "key")
	files, err := ParseFiles([]string{file + "=typo"})
	if err := errors.Join(err, os.WriteFile(file, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	life := newLifetime(t.Context())
	err = files.start(t.Context(), life, testcluster.Start(t, 1).Client("/agent/acme/bot/main"), io.Discard)
	life.close()
	if _, gone := os.Stat(file); !errors.Is(err, client.ErrNotFound) || gone != nil {
		t.Error(err, gone)
	}
}

func TestFilesSpareTheirNeighbors(t *testing.T) {
	t.Parallel()
	agent, file := testcluster.Start(t, 1).Client("/agent/acme/bot/main"), filepath.Join(memoryDir(t), "key")
	_, err1 := agent.Put(t.Context(), "key", []byte("value"), client.PutOptions{})
	files, err2 := ParseFiles([]string{file + "=key"})
	if err := errors.Join(err1, err2, os.WriteFile(file+".new", []byte("mine"), 0o600)); err != nil {
		t.Fatal(err)
	}
	life := newLifetime(t.Context())
	defer life.close()
	err := files.start(t.Context(), life, agent, io.Discard)
	if text, _ := os.ReadFile(file + ".new"); err != nil || string(text) != "mine" {
		t.Errorf("key.new has %q: %v", text, err)
	}
}

// TestFilesTellOfAnOutage: the files may be outdated from then on.
func TestFilesTellOfAnOutage(t *testing.T) {
	t.Parallel()
	c, log := testcluster.Start(t, 1), &testcluster.Buffer{}
	agent := c.Client("/agent/acme/bot/main")
	_, err1 := agent.Put(t.Context(), "key", []byte("one"), client.PutOptions{})
	files, err2 := ParseFiles([]string{filepath.Join(memoryDir(t), "key") + "=key"})
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	files.silence = 5 * time.Second
	life := newLifetime(t.Context())
	defer life.close()
	if err := files.start(t.Context(), life, agent, log); err != nil {
		t.Fatal(err)
	}
	c.Stop("n1")
	testcluster.Until(t, "the user to hear of it", func() bool { return strings.Contains(log.String(), "no node answers") })
}

// TestFilesOutlastTheLimitOnStreams: a replica that cannot watch starts all the same, says why, and watches once there is room.
func TestFilesOutlastTheLimitOnStreams(t *testing.T) {
	t.Parallel()
	c, log := testcluster.Start(t, 1), &testcluster.Buffer{}
	agent := c.Client("/agent/acme/bot/main")
	set := func(streams, value string) {
		_, putErr := agent.Put(t.Context(), "key", []byte(value), client.PutOptions{})
		if _, err := c.Operator.SetSetting(t.Context(), "streams_max", streams); err != nil || putErr != nil {
			t.Fatal(err, putErr)
		}
	}
	set("1", "one")
	life := newLifetime(t.Context())
	defer life.close()
	var file string
	for range 2 {
		file = filepath.Join(memoryDir(t), "key")
		files, err := ParseFiles([]string{file + "=key"})
		if err == nil {
			err = files.start(t.Context(), life, agent, log)
		}
		if text, _ := os.ReadFile(file); err != nil || string(text) != "one" {
			t.Fatalf("the file has %q: %v", text, err)
		}
	}
	testcluster.Until(t, "the reason", func() bool { return strings.Contains(log.String(), "streams_max") })
	set("2", "two")
	testcluster.Until(t, "the new value", func() bool {
		text, _ := os.ReadFile(file)
		return string(text) == "two" && strings.Contains(log.String(), "reconnected")
	})
}

// TestFilesWarnOfADisk: macOS has no tmpfs.
func TestFilesWarnOfADisk(t *testing.T) {
	t.Parallel()
	agent := testcluster.Start(t, 1).Client("/agent/acme/bot/main")
	if _, err := agent.Put(t.Context(), "key", []byte("one"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	life := newLifetime(t.Context())
	defer life.close()
	for _, unsupported := range []error{nil, errors.ErrUnsupported} {
		file, log := filepath.Join(t.TempDir(), "key"), &testcluster.Buffer{}
		files, err := parseFiles([]string{file + "=key"}, func(string) (bool, error) { return unsupported == nil, unsupported })
		if err == nil {
			err = files.start(t.Context(), life, agent, log)
		}
		if warned := strings.Contains(log.String(), "cannot keep "+file+" in memory"); err != nil || warned != (unsupported != nil) {
			t.Errorf("%v: %q, %v", unsupported, log.String(), err)
		}
	}
}

func memoryDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("/dev/shm", "hexrd-files-")
	if err != nil {
		t.Skip("no tmpfs here:", err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}
