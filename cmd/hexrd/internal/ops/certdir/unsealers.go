package certdir

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/yamlfile"
	"github.com/hexrdev/hexrd/internal/textfile"
	"github.com/hexrdev/hexrd/internal/unsealkind"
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

// SetUnsealers gives the first nodes their unsealers. Only trials can do without.
func SetUnsealers(nodes []Request, names Unsealers) error {
	if len(nodes) == 0 && len(names) > 0 {
		return errors.New("--unseal needs --nodes: on Kubernetes, set the chart's value `unseal` instead")
	}
	for i, node := range nodes {
		if len(names) == 0 && !node.isTrial() {
			return unsealkind.NotChosen("--unseal")
		}
		nodes[i].unseal = names
	}
	return nil
}

// InheritUnsealers gives a further node the KMS keys and the TPM of the directory's nodes, unless those disagree. It never passes on
// a key file, which somebody must choose for each node.
func (ca *CA) InheritUnsealers(r *Request) {
	for _, peer := range holding(ca.dir, configFile) {
		names := slices.DeleteFunc(unsealersIn(filepath.Join(ca.dir, peer, configFile)), unsealkind.IsKeyFile)
		switch {
		case len(r.unseal) == 0:
			r.unseal = names
		case len(names) > 0 && !slices.Equal(slices.Sorted(slices.Values(names)), slices.Sorted(slices.Values(r.unseal))):
			r.unseal = nil
			return
		}
	}
}

// ConfigFile returns the path of a node's config file.
func (c Certificate) ConfigFile() string { return filepath.Join(c.Dir, configFile) }

// Unsealers returns those in a node's config file.
func (c Certificate) Unsealers() Unsealers { return unsealersIn(c.ConfigFile()) }

// unsealersIn leaves out what it can't read: the node reports such errors.
func unsealersIn(file string) Unsealers {
	var c struct{ Unseal Unsealers }
	data, _ := textfile.ReadRegular(file)
	_ = yamlfile.Unmarshal(data, &c)
	return c.Unseal
}
