package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/duplex"
	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/server"
	"github.com/hexrdev/hexrd/server/keyring"
	"github.com/hexrdev/hexrd/server/membership"
)

// TestRestoreWhereANodeWaits restores into the directory of a running node that waits for a cluster, like a pod that
// nobody can stop. The first restore was killed, the second fails, and the node goes on with the third.
func TestRestoreWhereANodeWaits(t *testing.T) {
	t.Parallel()
	u, ctx := startUnsealed(t, 1), t.Context()
	shares := filepath.Join(t.TempDir(), "shares")
	if err := os.WriteFile(shares, []byte(strings.Join(testcluster.Shares(u.run("n1", 0, "recovery", "create")), "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "backup")
	u.operate(0, "backup", "create", "--to", file)
	backup, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	opener := keyring.Opener{}
	if opener.Shares, err = readShares([]string{shares}); err != nil {
		t.Fatal(err)
	}

	cfg := u.Add("r1")
	cfg.Join, cfg.TokenFile = []string{cfg.Bind}, ""
	opened := make(chan error, 1)
	go func() {
		s, err := server.Open(ctx, *cfg)
		if err == nil {
			t.Cleanup(func() { _ = s.Close(context.WithoutCancel(ctx)) })
		}
		opened <- err
	}()
	op := u.Client("/hexr/operator/ann", "r1")
	waits := func(why string) {
		t.Helper()
		testcluster.Until(t, "r1 to say "+why, func() bool {
			st, err := op.Status(ctx)
			return err == nil && strings.Contains(st.GetNotReady(), why)
		})
	}
	waits("hexrd init")
	lock, err := durable.LockDir(cfg.DataDir) // a restore has written the keyring, and can still fail
	if err != nil {
		t.Fatal(err)
	}
	half, ring := filepath.Join(cfg.DataDir, "snapshots", "half"), filepath.Join(cfg.DataDir, "keyring")
	if err := errors.Join(os.MkdirAll(half, 0o700), os.WriteFile(ring, nil, 0o600),
		os.WriteFile(filepath.Join(cfg.DataDir, membership.RestoringFile), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	waits("run it again")
	if err := errors.Join(os.Remove(ring), lock.Close()); err != nil { // it is killed while it cleans up
		t.Fatal(err)
	}
	if err := op.Init(ctx, &hexrv1.InitRequest{}); !errors.Is(err, client.ErrPrecondition) || !strings.Contains(err.Error(), "run it again") { // a conflict would mean that there is a cluster
		t.Errorf("a cluster begins on half of a backup: %v", err)
	}
	if _, err := (server.BackupSource{Reader: bytes.NewReader(backup[:len(backup)-1]), Opener: opener}).Restore(ctx, *cfg); err == nil {
		t.Error("half of a backup is restored")
	}
	if _, err := os.Stat(half); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the killed restore has left something: %v", err)
	}
	waits("hexrd init")
	beside := *cfg
	beside.Join = []string{cfg.Bind, u.Addr()}
	if _, err := (server.BackupSource{Reader: bytes.NewReader(backup), Opener: opener}).Restore(ctx, beside); err == nil || !strings.Contains(err.Error(), "is running at "+u.Addr()) {
		t.Fatalf("a backup overrides a node that survived: %v", err)
	}
	beside.Identity, beside.Join = testcluster.NewAuthority(t).Files(t.TempDir(), "/hexr/node/r1", time.Hour), []string{u.Addr()}
	if _, err := (server.BackupSource{Reader: bytes.NewReader(backup), Opener: opener}).Restore(ctx, beside); err == nil || !strings.Contains(err.Error(), "trust bundles") {
		t.Fatalf("with a new CA, a backup overrides a node that survived: %v", err)
	}
	if st, err := u.Client("/hexr/operator/ann", "n1").Status(ctx); err != nil || st.GetWarning() != "" {
		t.Errorf("the question has disturbed that node: %v, %v", st, err)
	}
	beside = *cfg
	beside.Join = []string{cfg.Bind, lateAddress(t, cfg.Bind)}
	if _, err := (server.BackupSource{Reader: bytes.NewReader(backup), Opener: opener}).Restore(ctx, beside); err != nil {
		t.Fatal(err)
	}
	if err := <-opened; err != nil {
		t.Fatal(err)
	}
	only := client.Config{Addrs: []string{cfg.Bind}, OnlyAddrs: true}
	testcluster.Open(t, u.Dial("/hexr/operator/ann", only))
	s, err := u.Dial("/agent/acme/bot/main", only).Get(ctx, "k")
	if err != nil || s.Text() != "v" {
		t.Fatal(err)
	}
	if st, err := op.Status(ctx); err != nil || st.GetEpoch() == "" {
		t.Errorf("the restored cluster's backups have the names of the first one's: %v", err)
	}
	if _, err := (server.BackupSource{Reader: bytes.NewReader(backup), Opener: opener}).Restore(ctx, *cfg); err == nil || !strings.Contains(err.Error(), "is not empty") {
		t.Errorf("a backup over a cluster: %v", err)
	}
}

// TestHalfDeletedRestore: a restore that failed was killed while it deleted its raft log. The node starts. It says what to do, and
// so does `hexrd recover`.
func TestHalfDeletedRestore(t *testing.T) {
	t.Parallel()
	u := startUnsealed(t, 1)
	cfg := u.Add("r1")
	cfg.Join, cfg.TokenFile = nil, ""
	err := errors.Join(os.MkdirAll(filepath.Join(cfg.DataDir, "raft", "wal"), 0o700),
		os.WriteFile(filepath.Join(cfg.DataDir, membership.RestoringFile), nil, 0o600))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := server.OpenRecovery(t.Context(), *cfg); err == nil || !strings.Contains(err.Error(), "`hexrd restore` again") {
		t.Errorf("recover: %v", err)
	}
	if _, _, err := server.CompareSurvivors([]string{cfg.DataDir}); err == nil || !strings.Contains(err.Error(), "`hexrd restore` again") {
		t.Errorf("recover compares: %v", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	opened := make(chan error, 1)
	go func() {
		_, err := server.Open(ctx, *cfg)
		opened <- err
	}()
	defer func() {
		cancel()
		if err := <-opened; !errors.Is(err, context.Canceled) {
			t.Errorf("the node did not wait: %v", err)
		}
	}()
	op := u.Client("/hexr/operator/ann", "r1")
	testcluster.Until(t, "r1 to say what to do", func() bool {
		st, err := op.Status(ctx)
		return len(opened) > 0 || err == nil && strings.Contains(st.GetNotReady(), "run it again")
	})
}

// stallRestore starts a restore, and returns when it reads the backup. fail makes that download break off, and waits for the end.
func stallRestore(t *testing.T, cfg server.Config) (fail func()) {
	t.Helper()
	cfg.Join, cfg.Logger = nil, nil
	backup, download := io.Pipe()
	restored := make(chan error, 1)
	go func() {
		_, err := server.BackupSource{Reader: backup}.Restore(t.Context(), cfg)
		restored <- errors.Join(err, backup.Close())
	}()
	if _, err := download.Write([]byte{0}); err != nil {
		t.Fatal(<-restored)
	}
	fail = sync.OnceFunc(func() {
		if _ = download.Close(); <-restored == nil {
			t.Error("one byte is restored")
		}
	})
	t.Cleanup(fail)
	return fail
}

// openBesideARestore starts a node. waits returns once the node has logged a reason, and opened once it belongs to a cluster.
func openBesideARestore(t *testing.T, cfg server.Config) (waits func(reason string), opened func() *server.Server) {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = log.Close() })
	cfg.Logger = slog.New(slog.NewTextHandler(log, nil))
	var s *server.Server
	done := make(chan error, 1)
	go func() {
		var err error
		s, err = server.Open(t.Context(), cfg)
		done <- err
	}()
	waits = func(reason string) {
		testcluster.Until(t, "the node to wait for the restore", func() bool {
			if len(done) > 0 {
				t.Fatalf("the node did not wait: %v", <-done)
			}
			text, _ := os.ReadFile(log.Name())
			return bytes.Contains(text, []byte(reason))
		})
	}
	return waits, func() *server.Server {
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		return s
	}
}

// TestNodeStartsDuringAFailingRestore: the restore deletes the keys that it made. A node that used them would accept writes that
// it can't read after its next start.
func TestNodeStartsDuringAFailingRestore(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	u, ctx := startUnsealed(t, 1), t.Context()
	cfg := u.Add("r1")
	cfg.Join, cfg.TokenFile = nil, ""
	fail := stallRestore(t, *cfg)
	waits, opened := openBesideARestore(t, *cfg)
	waits("waiting for `hexrd restore`")
	fail()
	if err := u.Client("/hexr/operator/ann", "r1").Init(ctx, &hexrv1.InitRequest{}); err != nil {
		t.Fatal(err)
	}
	first := opened()
	_, err := u.Client("/agent/acme/bot/main", "r1").Put(ctx, "k", []byte("v"), client.PutOptions{})
	if err := errors.Join(err, first.Close(ctx)); err != nil {
		t.Fatal(err)
	}
	u.restart("r1")
}

// TestNodeIsAdmittedDuringAFailingRestore: the restore begins while the node asks to join. It deletes all that came after it, so
// the node must join only when it has ended.
func TestNodeIsAdmittedDuringAFailingRestore(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	u := startUnsealed(t, 1)
	cfg := u.Add("r1")
	u.Invite("r1")
	asks, answer := make(chan struct{}, 1), make(chan struct{})
	cfg.Join = []string{slowWayTo(t, u.Addr(), sync.OnceFunc(func() { asks <- struct{}{}; <-answer }))}
	waits, opened := openBesideARestore(t, *cfg)
	testcluster.Until(t, "r1 to ask", func() bool { return len(asks) > 0 })
	fail := stallRestore(t, *cfg)
	close(answer)
	waits("a backup is being restored here")
	fail()
	if err := opened().Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	u.restart("r1")
}

// slowWayTo returns an address whose connections lead to another one, each after a call of hold.
func slowWayTo(t *testing.T, addr string, hold func()) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	pass := func(to, from net.Conn) {
		_, _ = io.Copy(to, from)
		_ = to.Close()
	}
	go func() {
		for in, err := l.Accept(); err == nil; in, err = l.Accept() {
			hold()
			if out, err := net.Dial("tcp", addr); err == nil {
				go pass(out, in)
				go pass(in, out)
			}
		}
	}()
	return l.Addr().String()
}

// lateAddress leads to a node from the second connection on, like the name of a pod that is just starting.
func lateAddress(t *testing.T, node string) string {
	t.Helper()
	l, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		if first, err := l.Accept(); err == nil {
			_ = first.Close()
		}
		for in, err := l.Accept(); err == nil; in, err = l.Accept() {
			if out, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", node); err == nil {
				go duplex.Join(t.Context(), in, out)
			}
		}
	}()
	return l.Addr().String()
}
