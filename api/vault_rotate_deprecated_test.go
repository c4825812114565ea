package api_test

import (
	"context"
	"errors"
	"maps"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestRotateAsTheFirstRelease rotates as the clients of 8f0e94c do.
func TestRotateAsTheFirstRelease(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	const agent = "/agent/acme/bot/main"
	node, ctx := startNode(t), t.Context()
	bot := node.Client(agent)
	if _, err := bot.Put(ctx, "k", []byte("first"), client.PutOptions{Metadata: map[string]string{"owner": "ann"}}); err != nil {
		t.Fatal(err)
	}
	metadata, failure := map[string]string{"owner": "ben"}, errors.New("the hook failed")
	var seen client.Rotated
	done, err := bot.Rotate(ctx, "k", client.RotateOptions{
		Generate: fixed("second"), Metadata: metadata,
		OnRotate: func(_ context.Context, r client.Rotated) error { seen = r; return failure }, //nolint:staticcheck // it must keep working
	})
	if !errors.Is(err, failure) || done.Version != 2 || seen != done {
		t.Errorf("%+v, %v; OnRotate saw %+v", done, err, seen)
	}
	if s, err := bot.Get(ctx, "k", client.At{}); err != nil || s.Text() != "second" || !maps.Equal(s.Metadata, metadata) {
		t.Errorf("after the rotation: %v, %v", s.Metadata, err)
	}

	vault := hexrv1.NewVaultClient(node.GRPC(agent))
	begun, err1 := vault.RotateBegin(ctx, &hexrv1.RotateBeginRequest{Path: "k"})
	staged, err2 := vault.RotateStage(ctx, &hexrv1.RotateStageRequest{Path: "k", Generation: begun.GetGeneration(), Value: []byte("third")})
	_, err3 := vault.RotateCommit(ctx, &hexrv1.RotateCommitRequest{
		Path: "k", Generation: begun.GetGeneration(), Version: staged.GetPending(), Grace: durationpb.New(0 * time.Second),
	})
	if err := errors.Join(err1, err2, err3); err != nil {
		t.Fatal(err)
	}
	if _, err := bot.Get(ctx, "k", client.At{Version: 2}); !errors.Is(err, client.ErrNotFound) {
		t.Errorf("the previous version after a grace of 0: %v", err)
	}
}
