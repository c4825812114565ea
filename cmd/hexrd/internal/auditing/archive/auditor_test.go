package archive

import (
	"errors"
	"testing"

	"github.com/hexrdev/hexrd/client"
)

func TestOperatorWritesNothing(t *testing.T) {
	t.Parallel()
	s, dir := start(t), t.TempDir()
	if _, err := Write(t.Context(), s.cluster.Operator, s.folder(dir), Options{}); !errors.Is(err, client.ErrDenied) {
		t.Errorf("an operator gets %v", err)
	}
	if written := files(t, dir); len(written) > 0 {
		t.Errorf("an operator wrote %q", written)
	}
}
