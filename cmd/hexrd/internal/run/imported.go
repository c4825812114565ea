package run

import (
	"context"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/internal/dev"
)

// parentsDotenv matches the files above a project that dotenv libraries and monorepo tools load.
var parentsDotenv = regexp.MustCompile(`^(\.\./)+\.env[^/]*$`)

// rememberFiles adds this run's imports to its project, except for pipes and for files that are in a safe place already.
func (r *run) rememberFiles(ctx context.Context) error {
	known, _ := r.place.Projects.At(r.place.Dir).Of(caller.AgentOf(r.ids))
	added := slices.DeleteFunc(r.relative(r.place.Dir, r.Imports), func(file string) bool {
		return slices.Contains(known.Files, file) || !filepath.IsLocal(file) && !parentsDotenv.MatchString(file)
	})
	if len(added) == 0 {
		return nil
	}
	return dev.UpdateProjects(ctx, r.who.DevDir, func(latest dev.Projects) (dev.Projects, error) {
		if p, found := latest.At(r.place.Dir).Of(caller.AgentOf(r.ids)); found {
			p.Files = append(p.Files, added...)
			latest = latest.With(p)
		}
		return latest, nil
	})
}

// leftovers returns ./.env and the project's imported files, which may no longer exist. It omits those that this run imports.
func (r *run) leftovers() []string {
	p, _ := r.place.Nearest().Of(caller.AgentOf(r.ids))
	files, imports := r.relative(p.Path(), p.Files), r.relative(r.place.Dir, r.Imports)
	if !slices.Contains(files, ".env") {
		files = slices.Insert(files, 0, ".env")
	}
	return slices.DeleteFunc(files, func(file string) bool { return slices.Contains(imports, file) })
}

// relative returns the paths from the working directory to files that are absolute or relative to dir.
func (r *run) relative(dir string, files []string) (paths []string) {
	for _, file := range files {
		if !filepath.IsAbs(file) {
			file = filepath.Join(dir, file)
		}
		if path, err := filepath.Rel(r.place.Dir, dev.RealPath(filepath.Dir(file))); err == nil {
			paths = append(paths, filepath.Join(path, filepath.Base(file)))
		}
	}
	return paths
}
