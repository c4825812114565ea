package keyring_test

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/internal/unixsocket"
	"github.com/hexrdev/hexrd/seal"
	"github.com/hexrdev/hexrd/server"
	"github.com/hexrdev/hexrd/server/keyring"
	"github.com/hexrdev/hexrd/server/unseal"
)

const (
	rewrapped    = "node key rewrapped"
	notRewrapped = "cannot rewrap the node key"
)

// kmsNode is a cluster of one node, with a Google or Azure key among its unsealers.
type kmsNode struct {
	*testcluster.Cluster
	t   *testing.T
	log *testcluster.Buffer // since the last start
}

func startKMSNode(t *testing.T, unsealers ...string) *kmsNode {
	t.Helper()
	n := &kmsNode{t: t}
	n.Cluster = testcluster.Start(t, 1, func(_ string, c *server.Config) { c.Unseal, c.Logger = unsealers, n.newLog() })
	awaitLog(t, n.log, rewrapped)
	return n
}

func (n *kmsNode) newLog() *slog.Logger {
	n.log = &testcluster.Buffer{}
	return slog.New(slog.NewTextHandler(n.log, nil))
}

// restart returns once the node has stored a secret.
func (n *kmsNode) restart() {
	n.t.Helper()
	n.Stop("n1")
	n.Config("n1").Logger = n.newLog()
	n.StartNode("n1")
	if _, err := n.Client("/agent/acme/bot/main").Put(n.t.Context(), "k", []byte("v"), client.PutOptions{}); err != nil {
		n.t.Fatal(err)
	}
}

func (n *kmsNode) keyPath() string { return filepath.Join(n.Config("n1").DataDir, keyring.NodeKeyName) }

func (n *kmsNode) keyFile() []byte {
	n.t.Helper()
	data, err := os.ReadFile(n.keyPath())
	if err != nil {
		n.t.Fatal(err)
	}
	return data
}

func (n *kmsNode) wrappedKeys() []seal.WrappedKey {
	n.t.Helper()
	file, err := seal.ParseNodeKey(n.keyFile())
	if err != nil {
		n.t.Fatal(err)
	}
	return file.Keys
}

func (n *kmsNode) changeUnsealer(how, name string) error {
	return unixsocket.Call(n.t.Context(), n.Config("n1").AdminSocket, http.MethodPost, "/unseal/"+how, server.UnsealRequest{Unsealers: []string{name}}, nil)
}

// backUp returns a function that verifies the new backup with the node's unsealers.
func (n *kmsNode) backUp() (verify func() error) {
	n.t.Helper()
	b, err := n.Client("/hexr/operator/ann").Backup(n.t.Context())
	if err != nil {
		n.t.Fatal(err)
	}
	data, err := io.ReadAll(b)
	if err := errors.Join(err, b.Close()); err != nil {
		n.t.Fatal(err)
	}
	return func() error {
		from := server.BackupSource{Reader: bytes.NewReader(data), Opener: keyring.Opener{Unsealers: n.Config("n1").Unseal}}
		_, err := from.Verify(n.t.Context(), n.t.TempDir())
		return err
	}
}

func awaitLog(t *testing.T, log *testcluster.Buffer, text string) {
	t.Helper()
	testcluster.Until(t, "the log to say "+text, func() bool { return strings.Contains(log.String(), text) })
}

func fileUnsealer(t *testing.T) string { return "file:" + filepath.Join(t.TempDir(), "wrapper.key") }

// TestRetiredKMSVersion follows the manual's steps.
func TestRetiredKMSVersion(t *testing.T) {
	for name, cloud := range map[string]struct {
		start                func(*testing.T) *testKMS
		unsealer, newVersion string
	}{
		"Google": {startGoogle, gcpUnsealer, "2"},
		"Azure":  {startAzure, azureUnsealer, azureVersion(2)},
	} {
		t.Run(name, func(t *testing.T) {
			kms := cloud.start(t)
			n := startKMSNode(t, cloud.unsealer)
			verifyOld := n.backUp()

			kms.current.Store(2)
			n.restart()
			awaitLog(t, n.log, "key_version="+cloud.newVersion)
			verifyNew := n.backUp()
			kms.disabled.Store(1)
			n.restart()

			if err := verifyNew(); err != nil {
				t.Errorf("the new backup: %v", err)
			}
			if verifyOld() == nil {
				t.Error("the old backup opens without its version")
			}
			kms.disabled.Store(0)
			if err := verifyOld(); err != nil {
				t.Errorf("the old backup, with its version enabled again: %v", err)
			}
		})
	}
}

func TestFailedRewrapOnlyWarns(t *testing.T) {
	testpace.Costly(t)
	kms := startGoogle(t)
	n := startKMSNode(t, fileUnsealer(t), gcpUnsealer)
	before := n.keyFile()
	warns := func(when string) {
		t.Helper()
		n.restart()
		awaitLog(t, n.log, notRewrapped)
		if !bytes.Equal(n.keyFile(), before) {
			t.Fatalf("the file changed although %s", when)
		}
	}
	kms.current.Store(2)
	kms.away.Store(true)
	warns("the KMS is down")
	kms.away.Store(false)

	kms.afterWrap.Store(new(func() { kms.disabled.Store(2) }))
	warns("the result does not open")
	warns("the new version does not wrap")

	kms.disabled.Store(1)
	warns("the KMS has not shown that it opens this node")
	if err := errors.Join(n.changeUnsealer("remove", gcpUnsealer), n.changeUnsealer("add", gcpUnsealer)); err != nil {
		t.Fatal(err)
	}
	n.restart()
	awaitLog(t, n.log, "key_version=2")
}

// TestSlowRewrap: the node serves while the KMS holds its answer back, and that answer does not undo an `unseal remove`.
func TestSlowRewrap(t *testing.T) {
	testpace.Costly(t)
	kms, file := startGoogle(t), fileUnsealer(t)
	n := startKMSNode(t, file, gcpUnsealer)
	held := make(chan struct{})
	answer := sync.OnceFunc(func() { close(held) })
	defer answer()
	kms.afterWrap.Store(new(func() { <-held }))
	n.restart()
	testcluster.Until(t, "the rewrap to begin", func() bool { return kms.afterWrap.Load() == nil })
	if strings.Contains(n.log.String(), notRewrapped) {
		t.Fatal("the node served only after the rewrap had timed out")
	}

	// A removal that waits for the rewrap gets its turn after the timer. One that doesn't wait overtakes it.
	defer time.AfterFunc(time.Second, answer).Stop()
	if err := n.changeUnsealer("remove", gcpUnsealer); err != nil {
		t.Fatal(err)
	}
	awaitLog(t, n.log, "rewrap")
	if keys := n.wrappedKeys(); len(keys) != 1 || keys[0].Wrapper != file {
		t.Fatalf("the removed unsealer is back: the file lists %d", len(keys))
	}
	n.restart()
}

func TestRewrapLeavesOtherUnsealersAlone(t *testing.T) {
	testpace.Costly(t)
	startAWS(t)
	startGoogle(t)
	n := startKMSNode(t, fileUnsealer(t), "awskms:"+awsKey, gcpUnsealer)
	before := n.wrappedKeys()
	n.Config("n1").Unseal = append(n.Config("n1").Unseal, gcpUnsealer+"-unlisted")
	n.restart()
	awaitLog(t, n.log, rewrapped)
	n.Stop("n1")

	var changed []string
	for _, k := range n.wrappedKeys() {
		if !slices.ContainsFunc(before, func(old seal.WrappedKey) bool { return bytes.Equal(old.Wrapped, k.Wrapped) }) {
			changed = append(changed, k.Wrapper)
		}
	}
	if !slices.Equal(changed, []string{gcpUnsealer}) {
		t.Errorf("these wrapped the key again: %q", changed)
	}
}

// TestVersionRetiredTooEarly: the waiting node names `recovery open`, and then continues with the file that it wrote.
func TestVersionRetiredTooEarly(t *testing.T) {
	kms, names := startGoogle(t), []string{gcpUnsealer}
	public, shares, err := seal.NewRecoveryKey(3, 2)
	if err != nil {
		t.Fatal(err)
	}
	var log testcluster.Buffer
	f := keyring.NodeKeyFile{Dir: t.TempDir(), Logger: slog.New(slog.NewTextHandler(&log, nil))}
	key, err := f.Create(t.Context(), []string{gcpUnsealer, unseal.Recovery(public)})
	if err != nil {
		t.Fatal(err)
	}
	kms.current.Store(2)
	kms.disabled.Store(1)

	var recovered *seal.NodeKey
	opened := make(chan error, 1)
	go func() {
		var err error
		recovered, err = f.Open(t.Context(), names)
		opened <- err
	}()
	awaitLog(t, &log, "hexrd recovery open")
	if err := f.Recover(t.Context(), shares, names); err != nil {
		t.Fatal(err)
	}
	testcluster.Until(t, "the key to open", func() bool { return len(opened) > 0 })
	if err := <-opened; err != nil {
		t.Fatal(err)
	}
	sameKey(t, key, recovered)
}
