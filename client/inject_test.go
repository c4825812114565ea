package client_test

import (
	"context"
	"errors"
	"testing"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

func TestInjection(t *testing.T) {
	t.Parallel()
	node := testcluster.Start(t, 1)
	c := node.Client("/agent/acme/bot/main")
	type inner struct {
		B []byte `hexr:"b"`
	}
	type target struct {
		A     client.Value `hexr:"a"`
		Inner inner
		inner
		Missing string `hexr:"missing,optional"`
	}
	ran := false
	err := client.With(t.Context(), c, func(context.Context, target) error { ran = true; return nil })
	if !errors.Is(err, client.ErrNotFound) || ran {
		t.Fatalf("with missing secrets: %v, ran: %t", err, ran)
	}
	for _, p := range []string{"a", "b"} {
		if _, err := c.Put(t.Context(), p, []byte("value "+p), client.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	err = client.With(t.Context(), c, func(_ context.Context, got target) error {
		if got.A.Text() != "value a" || string(got.Inner.B) != "value b" || string(got.B) != "value b" || got.Missing != "" {
			t.Error("a field is not filled")
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
