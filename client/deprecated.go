package client

import (
	"context"
	"fmt"
	"os"
	"sync"
)

// This file keeps the names of earlier releases working. Each warns once on standard error.

var warnOnRotate = sync.OnceFunc(func() {
	fmt.Fprintln(os.Stderr, "hexrd/client: RotateOptions.OnRotate is deprecated; run that code after Rotate returns")
})

func callOnRotate(ctx context.Context, o RotateOptions, done Rotated) error {
	if o.OnRotate == nil {
		return nil
	}
	warnOnRotate()
	if err := o.OnRotate(ctx, done); err != nil {
		return fmt.Errorf("the secret was rotated, but OnRotate failed: %w", err)
	}
	return nil
}
