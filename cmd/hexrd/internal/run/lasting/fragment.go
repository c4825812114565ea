package lasting

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// FragmentService is the only service in a fragment.
const FragmentService = "hexrd"

// fragment is a Compose file with some of a front's variables.
type fragment struct {
	Services map[string]map[string]map[string]string `json:"services"`
}

// WriteFragment writes a private Compose file, and returns its path. A service that extends it gets these variables in its
// `environment`, which an env_file cannot change. The front keeps their values current.
func (f Front) WriteFragment(names []string) (string, error) {
	env := map[string]string{}
	for _, name := range names {
		env[name] = strings.ReplaceAll(f.Vars[name], "$", "$$")
	}
	text, err := json.Marshal(fragment{map[string]map[string]map[string]string{FragmentService: {"environment": env}}})
	if err != nil {
		return "", err
	}
	id := sha256.Sum256(fmt.Append(nil, slices.Sorted(maps.Keys(env))))
	file := filepath.Join(string(f.Dir), fmt.Sprintf("%.4x.yaml", id))
	return file, replace(file, text)
}

func (f Front) updateFragments() error {
	dir := os.DirFS(string(f.Dir))
	files, err := fs.Glob(dir, "*.yaml")
	for _, file := range files {
		var old fragment
		if text, _ := fs.ReadFile(dir, file); json.Unmarshal(text, &old) == nil { // `hexrd project compose` replaces a damaged one
			_, failure := f.WriteFragment(slices.Collect(maps.Keys(old.Services[FragmentService]["environment"])))
			err = errors.Join(err, failure)
		}
	}
	return err
}
