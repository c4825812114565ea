package api

import (
	"context"
	"fmt"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/presets"
)

// SetLimit changes a brokered secret's limit.
func (v *vaultService) SetLimit(ctx context.Context, req *hexrv1.SetLimitRequest) (*hexrv1.SetLimitResponse, error) {
	s, err := parseSecretToWrite(callOf(ctx), req.GetPath(), req.GetScope())
	if err != nil {
		return nil, err
	}
	op := &fsmpb.SetLimit{Path: string(s.path), Scope: s.scope.String(), Requests: req.Requests, Per: req.GetPer(), ReadOnly: req.ReadOnly}
	for _, service := range presets.All { // they go into the entry, because other nodes may have other presets
		if !service.ReadOnly {
			continue
		}
		preset, err := parseBinding(service.Binding())
		if err != nil {
			return nil, err
		}
		op.Presets = append(op.Presets, preset)
	}
	r, _, err := v.replica.decide(ctx, &fsmpb.Access{Op: &fsmpb.Access_SetLimit{SetLimit: op}})
	if err != nil {
		return nil, err
	}
	w := r.GetWritten()
	return &hexrv1.SetLimitResponse{Path: w.GetPath(), Scope: w.GetScope(), Limit: limitInfo(w.GetLimit())}, nil
}

// explainLimit adds the cap and the end of its window to the refusal of a use. It returns other errors unchanged.
func explainLimit(r *fsmpb.Result, err error) error {
	if r.GetReason() != fsmpb.Reason_REASON_LIMIT_REACHED {
		return err
	}
	limit, end := r.GetSecret().GetLimit(), time.Unix(0, r.GetSecret().GetCounts().GetEndsAt())
	return refusalOf(err).With(fmt.Sprintf(
		"this agent has reached the key's cap of %d/%s: wait until the window ends at %s, or ask a provisioner to raise the cap with `hexrd limit`",
		limit.GetRequests(), limit.GetPer(), end.UTC().Format(time.RFC3339)))
}

func limitInfo(l *fsmpb.Limit) *hexrv1.Limit {
	if l == nil {
		return nil
	}
	return &hexrv1.Limit{Requests: l.GetRequests(), Per: l.GetPer(), ReadOnly: l.GetReadOnly()}
}

func usageInfo(counts *fsmpb.Counts) *hexrv1.LimitUsage {
	if counts == nil {
		return nil
	}
	usage := &hexrv1.LimitUsage{EndsAt: timestamp(counts.GetEndsAt())}
	for _, c := range counts.GetAgents() {
		usage.Agents = append(usage.Agents, &hexrv1.LimitUsage_Agent{Name: c.GetAgent(), Requests: c.GetRequests()})
	}
	return usage
}
