package keyring_test

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/seal"
	"github.com/hexrdev/hexrd/server"
	"github.com/hexrdev/hexrd/server/keyring"
)

// addToKeyFile lists more unsealers, each with a copy of the first one's ciphertext. Anyone who can write the file can do that.
func (n *kmsNode) addToKeyFile(names ...string) {
	n.t.Helper()
	key, err := keyring.NodeKeyFile{Dir: n.Config("n1").DataDir, Logger: slog.Default()}.Open(n.t.Context(), nil)
	if err != nil {
		n.t.Fatal(err)
	}
	listed := key.Wrapped()
	for _, name := range names {
		listed = append(listed, seal.WrappedKey{Wrapper: name, Wrapped: listed[0].Wrapped})
	}
	if err := key.WithWrapped(listed).Save(n.keyPath()); err != nil {
		n.t.Fatal(err)
	}
}

func TestForeignKMSKeyOpensNoBackup(t *testing.T) {
	const own, foreign, next, alias = "awskms:" + awsKey, "awskms:" + awsStrangers, "awskms:" + awsNextKey, "awskms:" + awsAlias
	moveAlias, file := startAWSWithAlias(t), fileUnsealer(t)
	moveAlias(awsNextKey)
	n := &kmsNode{t: t, Cluster: testcluster.Start(t, 1, func(_ string, c *server.Config) { c.Unseal = []string{own, file} })}
	n.addToKeyFile(foreign, alias)
	n.Config("n1").Unseal = []string{file}
	n.restart()

	verify := n.backUp()
	for unsealer, opens := range map[string]bool{own: true, foreign: false, next: false} {
		n.Config("n1").Unseal = []string{unsealer}
		if err := verify(); (err == nil) != opens {
			t.Errorf("opening the backup with %s: %v", unsealer, err)
		}
	}
	for _, unsealer := range []string{foreign, alias} {
		if !strings.Contains(n.log.String(), "unsealer="+unsealer) {
			t.Errorf("no warning names %s", unsealer)
		}
	}
}

// TestConfiguredKMSKeyOpensBackups: backups continue after the version that wrapped the node's key was retired.
func TestConfiguredKMSKeyOpensBackups(t *testing.T) {
	testpace.Costly(t)
	kms := startGoogle(t)
	n := startKMSNode(t, gcpUnsealer)
	kms.current.Store(2)
	kms.disabled.Store(1)
	if err := n.backUp()(); err != nil {
		t.Error(err)
	}
}
