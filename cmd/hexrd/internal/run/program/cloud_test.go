package program

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestCloudTokensAreReplaced: while a program runs it finds a whole and fresh token at any moment, also after a time
// without access. Nothing is left of it then.
func TestCloudTokensAreReplaced(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	role := &hexrv1.CloudRole{Provider: "azure", Settings: map[string]string{"tenant_id": "t", "client_id": "c"}}
	_, err := c.Client("/hexr/provisioner/acme/ann").Put(t.Context(), "cloud/azure", nil,
		client.PutOptions{Scope: "spiffe://hexr.cloud/agent/acme/bot/*", Role: role})
	_, settingErr := c.Operator.SetSetting(t.Context(), "issuer", "https://tokens.example")
	_, keyErr := c.Operator.RotateKeys(t.Context(), "signing")
	if err := errors.Join(err, settingErr, keyErr); err != nil {
		t.Fatal(err)
	}
	agent := c.Client("/agent/acme/bot/main")
	testcluster.Until(t, "the key that signs tokens", func() bool {
		_, err := agent.IssueToken(t.Context(), "cloud/azure", "")
		return err == nil
	})

	life := newLifetime(t.Context())
	defer life.close()
	a, err := openCloud(t.Context(), life, agent, []string{"cloud/azure"}, func(string) string { return "spiffe://hexr.cloud/agent/acme/bot/*" })
	if err != nil {
		t.Fatal(err)
	}
	// Renewals keep to the scope that the program's roles share.
	private := client.PutOptions{Scope: "spiffe://hexr.cloud/agent/acme/bot/main"}
	if _, err := c.Client("/hexr/provisioner/acme/ann").Put(t.Context(), "cloud/azure", []byte("only for main"), private); err != nil {
		t.Fatal(err)
	}
	log, said, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = errors.Join(log.Close(), said.Close()) }()
	life.run(func(ctx context.Context) { a.renew(ctx, time.Millisecond, said) })

	seen := map[string]bool{}
	replaced := func() bool {
		token, err := os.ReadFile(a.vars["AZURE_FEDERATED_TOKEN_FILE"])
		if err != nil || strings.Count(string(token), ".") != 2 {
			t.Fatalf("a program finds a token of %d bytes: %v", len(token), err)
		}
		seen[string(token)] = true
		return len(seen) > 3
	}
	testcluster.Until(t, "new tokens", replaced)
	if err := c.Operator.Block(t.Context(), "agent/acme/bot"); err != nil {
		t.Fatal(err)
	}
	told := make([]byte, 1000)
	if n, err := log.Read(told); err != nil || !strings.Contains(string(told[:n]), "cloud/azure") {
		t.Errorf("of a block the user hears %q, %v", told[:n], err)
	}
	if err := c.Operator.Unblock(t.Context(), "agent/acme/bot"); err != nil {
		t.Fatal(err)
	}
	clear(seen)
	testcluster.Until(t, "new tokens after a block", replaced)

	life.close()
	if _, err := os.Stat(filepath.Dir(a.vars["AZURE_FEDERATED_TOKEN_FILE"])); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the folder is left: %v", err)
	}
}
