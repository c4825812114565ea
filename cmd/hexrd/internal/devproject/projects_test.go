package devproject

import "testing"

func TestProjectsMoveWithTheHomeDirectory(t *testing.T) {
	for dir, want := range map[string]string{"/old/ann": "/new", "/old/ann/a/b": "/new/a/b", "/old/anna": "/old/anna", "/old/ann/caf\xe9": "/new/caf\xe9"} {
		if got := (Projects{}).With(Project{Dir: dir}).moved("/old/ann", "/new"); len(got.At(want)) != 1 {
			t.Errorf("%q became %v", dir, got)
		}
	}
}
