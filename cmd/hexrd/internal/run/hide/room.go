package hide

import (
	"slices"

	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/presets"
)

// surplus returns the targets that a key's binding must give up for the offers to fit. A preset may fill a binding with regions,
// and that must not keep a user from adding a gateway. So these are the preset's last targets that the run did not use.
func (o *observer) surplus(k *key, offers []offer) (surplus []*hexrv1.Target) {
	count := len(k.GetBinding().GetTargets())
	for _, offered := range offers {
		count += len(offered.targets)
	}
	for _, t := range slices.Backward(k.GetBinding().GetTargets()) {
		if count-len(surplus) > maxTargets && isFurtherPresetTarget(t) && o.uses[k][t.GetHost()] == nil {
			surplus = append(surplus, t)
		}
	}
	return surplus
}

// isFurtherPresetTarget reports whether a preset has the target, and not as its first.
func isFurtherPresetTarget(t *hexrv1.Target) bool {
	_, found := presets.Find(func(s presets.Service) bool {
		return slices.IndexFunc(s.Targets, func(own *hexrv1.Target) bool { return proto.Equal(own, t) }) > 0
	})
	return found
}
