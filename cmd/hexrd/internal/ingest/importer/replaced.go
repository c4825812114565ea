package importer

import (
	"fmt"
	"strconv"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/receipts"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
)

// A file often still has a key that was since replaced in the cluster, perhaps because it leaked. A provisioner can't compare
// values, so an import that replaces a key labels its version, and any other version after the first counts as a rotation.
// The label holds the version's number, because rotations and rollbacks copy labels.
const importedLabel = "hexrd-imported"

// noteReplaced labels an entry that replaces a stored key, and records that key.
func (p *Plan) noteReplaced(e *Entry, stored *hexrv1.SecretInfo) {
	if stored == nil || stored.GetBinding() == nil && visibility.Judge(p.Variable(e)).Kind == visibility.Plain {
		return
	}
	if e.At.Line != 0 && e.Labels == nil { // the labels of another store stay as they are
		e.Labels = map[string]string{importedLabel: strconv.FormatUint(stored.GetVersion()+1, 10)}
	}
	if isLive(stored) {
		e.replaces = stored
	}
}

// isRotated reports whether something other than an import has replaced a secret's value.
func isRotated(s *hexrv1.SecretInfo) bool {
	return s.GetVersion() > 1 && s.GetMetadata()[importedLabel] != strconv.FormatUint(s.GetVersion(), 10)
}

// CheckReplaced fails if the plan may bring back a key that was replaced. A receipt tells for sure. Without one, any value may be the
// old one of a rotated key. isChosen reports whether the user has switched to an entry's key on purpose, and may be nil.
func (p *Plan) CheckReplaced(isChosen func(path string) bool) error {
	for _, e := range p.Pending() {
		s, devDir := e.replaces, p.cfg.DevDir
		if s == nil || e.sameValue || e.leaked != 0 || devDir != "" && receipts.Has(devDir, s, e.Value) {
			continue
		}
		hasReceipts, when := devDir != "" && s.GetBinding() != nil, s.GetCreatedAt().AsTime().Local().Format(time.DateTime)
		switch {
		case !hasReceipts && isRotated(s):
			return e.locate(fmt.Errorf("the stored key was replaced on %s, so the file may have the old one", when))
		case hasReceipts && receipts.HasEarlier(devDir, s, e.Value) && (isRotated(s) || isChosen == nil || !isChosen(e.Path)):
			return e.locate(fmt.Errorf("the file has an old key, which was replaced on %s", when))
		}
	}
	return nil
}
