package remote

import (
	"context"
	"errors"
	"testing"
)

func TestAnInterruptionIsNotBlamedOnSSH(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := (&delivery{host: "host.invalid"}).run(ctx); !errors.Is(err, errInterrupted) {
		t.Error(err)
	}
}
