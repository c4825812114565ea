package program

import (
	"io"
	"strings"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/notice"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// The put comes after the roles have listed their secrets, and before main reads the shared ones.
func TestAPutDuringStartupStaysPrivate(t *testing.T) {
	t.Parallel()
	main := testcluster.Start(t, 1).Client("/agent/acme/bot/main")
	listed := agentSecrets{all: map[string]*hexrv1.SecretInfo{"KEY": {Scope: "spiffe://hexr.cloud/agent/acme/bot/*"}}}
	if _, err := main.Put(t.Context(), "KEY", []byte("only for main"), client.PutOptions{Scope: "main"}); err != nil {
		t.Fatal(err)
	}
	values := map[string]string{}
	a := &Access{plain: Env{Vars: values}, Log: &notice.Log{Writer: io.Discard}, roles: roles{{client: main, secrets: listed}, {secrets: listed}}}
	err := a.readValues(t.Context(), map[string]string{"KEY": "KEY"})
	if err == nil || !strings.Contains(err.Error(), "another scope") || len(values) > 0 {
		t.Errorf("all roles get %v: %v", values, err)
	}
}
