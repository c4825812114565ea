package devproject

import (
	"context"
	"path/filepath"

	"github.com/hexrdev/hexrd/internal/durable"
)

// linksFile has the projects with a Context. Released versions would take those for projects of the dev cluster.
const linksFile = "links.json"

// LoadLinks is Load for the links in dir.
func LoadLinks(dir string) (Projects, error) { return load(filepath.Join(dir, linksFile)) }

// UpdateLinks is Update for the links in dir, which it creates.
func UpdateLinks(ctx context.Context, dir string, change func(Projects) Projects) error {
	if err := durable.MakeDir(dir); err != nil {
		return err
	}
	return update(ctx, filepath.Join(dir, linksFile), func(links Projects) (Projects, error) { return change(links), nil })
}
