package certdir

import (
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/hexrdev/hexrd/internal/textfile"
)

// Unsealers is a node's setting `unseal`: a YAML sequence, or one comma-separated value.
type Unsealers []string

func (u *Unsealers) UnmarshalYAML(node *yaml.Node) error {
	if node.Kind == yaml.ScalarNode {
		*u = strings.FieldsFunc(node.Value, func(r rune) bool { return r == ',' })
		return nil
	}
	return node.Decode((*[]string)(u))
}

// Line returns the setting as a line of a config file.
func (u Unsealers) Line() string {
	quoted := make([]string, len(u))
	for i, name := range u {
		quoted[i] = "'" + strings.ReplaceAll(name, "'", "''") + "'"
	}
	return "unseal: [" + strings.Join(quoted, ", ") + "]"
}

// IsKeyFile reports whether an unsealer keeps its key on the node's disk.
func IsKeyFile(unsealer string) bool { return strings.HasPrefix(unsealer, "file:") }

// ConfigFile returns the path of a node's config file.
func (c Certificate) ConfigFile() string { return filepath.Join(c.Dir, configFile) }

// MissingUnsealers returns the first node that has KMS keys or a TPM, and those unsealers, if c is a node that names none.
func (ca *CA) MissingUnsealers(c Certificate) (peer string, missing Unsealers) {
	if !c.IsNode() || len(unsealersIn(c.ConfigFile())) > 0 {
		return "", nil
	}
	for _, peer := range holding(ca.dir, configFile) {
		if missing := slices.DeleteFunc(unsealersIn(filepath.Join(ca.dir, peer, configFile)), IsKeyFile); len(missing) > 0 {
			return peer, missing
		}
	}
	return "", nil
}

// unsealersIn leaves out what it can't read: the node reports such errors.
func unsealersIn(file string) Unsealers {
	var c struct{ Unseal Unsealers }
	data, _ := textfile.ReadRegular(file)
	_ = yaml.Unmarshal(data, &c)
	return c.Unseal
}
