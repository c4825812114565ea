// TestGoManual runs this test of the function replace, which docs/go.md shows.

package main

import (
	"context"
	"crypto/rand"
	"errors"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
)

// lossy applies every put, but reports the first one as failed.
type lossy struct {
	*client.Client
	puts int
}

func (l *lossy) Put(ctx context.Context, path string, value []byte, o client.PutOptions) (*hexrv1.PutResponse, error) {
	response, err := l.Client.Put(ctx, path, value, o)
	if l.puts++; l.puts == 1 {
		return nil, client.ErrUnavailable
	}
	return response, err
}

func TestReplace(t *testing.T) {
	ctx := t.Context()
	vault, err := client.Dial(ctx, client.Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer vault.Close()
	path := "tokens/" + rand.Text() // the dev cluster keeps the secrets of earlier runs

	if err := replace(ctx, &lossy{Client: vault}, path, []byte("first"), 0); err != nil {
		t.Fatal(err)
	}
	if token, err := vault.Get(ctx, path); err != nil || token.Version != 1 {
		t.Errorf("got version %d and error %v, want version 1", token.Version, err)
	}
	if err := replace(ctx, vault, path, []byte("second"), 0); !errors.Is(err, client.ErrConflict) {
		t.Errorf("got %v, want a conflict", err)
	}
}
