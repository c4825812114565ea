package importer

import (
	"fmt"
	"io"
	"strconv"
	"time"

	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
)

// A file often still has a key that was since replaced in the cluster, perhaps because it leaked. A provisioner can't compare
// values, so an import that replaces a key labels its version, and any other version after the first counts as a rotation.
// The label holds the version's number, because rotations and rollbacks copy labels.
const importedLabel = "hexrd-imported"

// noteReplaced labels an entry that replaces a stored key, and records whether that key was rotated.
func (p *Plan) noteReplaced(e *Entry, stored *hexrv1.SecretInfo) {
	if stored == nil || stored.GetBinding() == nil && visibility.Judge(p.Variable(e)).Kind == visibility.Plain {
		return
	}
	if e.At.Line != 0 && e.Labels == nil { // the labels of another store stay as they are
		e.Labels = map[string]string{importedLabel: strconv.FormatUint(stored.GetVersion()+1, 10)}
	}
	if isLive(stored) && stored.GetVersion() > 1 && stored.GetMetadata()[importedLabel] != strconv.FormatUint(stored.GetVersion(), 10) {
		e.rotated = stored
	}
}

// WarnOfRotated names the rotated keys that the plan replaces, unless a receipt in devDir shows that the value stays the same.
// callerFlags end each recommended command.
func (p *Plan) WarnOfRotated(w io.Writer, devDir, callerFlags string) {
	for _, e := range p.Pending() {
		s := e.rotated
		if s == nil || e.sameValue || devDir != "" && HasReceipt(devDir, s, e.Value) {
			continue
		}
		undo := fmt.Sprintf("rollback %s --version %d", e.Path, s.GetVersion())
		if e.binding != nil && !proto.Equal(e.binding, s.GetBinding()) { // the cluster may refuse a rollback
			undo = "put " + e.Path
		}
		_, _ = fmt.Fprintf(w, "hexrd: warning: this import replaces %s, which was rotated on %s. If the imported key is the old one, "+
			"restore the new one with `hexrd %s --scope '%s'%s`\n", e.Path, s.GetCreatedAt().AsTime().Local().Format(time.DateTime), undo, s.GetScope(), callerFlags)
	}
}
