package main

import (
	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
)

// keepLead gives the new binding of a put the random lead of the binding before. Brokers refuse a placeholder with another lead,
// and a rotation must not break those in running programs and in files. b is nil for a put that inherits its binding.
func keepLead(value string, b, before *hexrv1.Binding) *hexrv1.Binding {
	if len(b.GetTargets()) == 0 || targets.Guessable(before) || targets.Database(b) != nil {
		return b
	}
	b = proto.CloneOf(b)
	b.Lead = ""
	return targets.WithLead(value, b, before)
}
