package dev

import (
	"context"

	"github.com/hexrdev/hexrd/internal/workload"
)

type (
	// Issued is what the CA makes for a Workload API.
	Issued = workload.Issued
	// WorkloadServer is the Workload API of one program.
	WorkloadServer = workload.Server
)

// ServeWorkload is workload.Serve.
func ServeWorkload(ctx context.Context, socket string, issue func(context.Context) (Issued, error)) (*WorkloadServer, error) {
	return workload.Serve(ctx, socket, issue)
}
