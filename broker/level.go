package broker

import (
	"context"
	"errors"
	"sync/atomic"

	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
)

// brokerLevel is the highest feature level whose targets this broker implements.
const brokerLevel = 2

// levelAnnouncer is a Vault that adds brokerLevel to each use, except for nodes of 0.2.0, which refuse that field as invalid.
type levelAnnouncer struct {
	Vault
	// refused is set from such a refusal until the cluster is seen at level 2, where it has no such node.
	refused atomic.Bool
}

func (v *levelAnnouncer) Use(ctx context.Context, req *hexrv1.UseRequest) (client.Used, error) {
	announced := proto.CloneOf(req)
	announced.BrokerLevel = brokerLevel
	if !v.refused.Load() {
		if used, err := v.Vault.Use(ctx, announced); !errors.Is(err, client.ErrInvalid) {
			return used, err
		}
	}
	used, err := v.Vault.Use(ctx, req)
	if e, ok := errors.AsType[*client.Error](err); ok && e.Reason == "BROKER_TOO_OLD" { // the level was just raised
		v.refused.Store(false)
		return v.Vault.Use(ctx, announced)
	}
	if err == nil {
		v.refused.Store(used.Receipt == "")
	}
	return used, err
}
