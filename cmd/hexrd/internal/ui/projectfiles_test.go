package ui

import (
	"os"
	"path/filepath"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/envfiles"
)

// TestWhereAVariableLives covers the projects of earlier releases too, whose programs may get the stored copy.
func TestWhereAVariableLives(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, ".env"), []byte("SESSION_SECRET="+secretValue), 0o600); err != nil {
		t.Fatal(err)
	}
	stored := &hexrv1.SecretInfo{Path: "SESSION_SECRET", Scope: botScope}
	for _, c := range []struct {
		project devproject.Project
		inFile  bool
	}{
		{devproject.Project{Format: devproject.CurrentFormat}, true},
		{devproject.Project{Proxy: true, ProxyOnly: true}, true},
		{devproject.Project{Proxy: true}, false},
		{devproject.Project{}, false},
	} {
		c.project.Dir, c.project.Rewritten = dir, []string{".env"}
		s := &Server{cfg: Config{Files: func(string) (*envfiles.Files, error) { return envfiles.Read(c.project, nil) }}}
		listed := len(s.filesOf("acme/bot", []scopeView{{Scope: botScope, Secrets: []*hexrv1.SecretInfo{stored}}}).Variables) == 1
		offered := actionsOn(stored, standing{class: "provisioner", inFile: s.lineFor(stored).refusal(stored.GetPath())})
		if listed != c.inFile || offered.Rotate == c.inFile || len(s.filesOf("acme/bot", nil).Variables) != 1 {
			t.Errorf("%+v: listed is %v, and the page offers %+v", c, listed, offered)
		}
	}
}
