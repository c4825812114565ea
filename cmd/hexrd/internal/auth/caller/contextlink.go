package caller

import (
	"context"
	"errors"
	"slices"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/contexts"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/shell"
)

// A link makes `hexrd run` use a person's roles in a context. Links are stored beside the sign-ins, and not with the dev cluster,
// whose directory may be part of a repository.

// LoadLinks returns all links.
func LoadLinks() (devproject.Projects, error) {
	dir, err := contexts.LinksDir()
	if err != nil {
		return nil, nil // there are none without a home directory
	}
	return devproject.LoadLinks(dir)
}

func updateLinks(ctx context.Context, change func(devproject.Projects) devproject.Projects) error {
	dir, err := contexts.LinksDir()
	if err != nil {
		return err
	}
	return devproject.UpdateLinks(ctx, dir, change)
}

// Link returns the link that applies in the working directory. Subdirectories inherit it as they do a project, and the nearer wins.
// If `hexrd dev restore` has brought back a project of the same directory, the link still applies.
func (w Workplace) Link() (_ devproject.Project, linked bool) {
	if nearest := slices.Concat(w.Projects, w.Links).Nearest(w.Dir); len(nearest) > 0 {
		if links := w.Links.At(nearest[0].Path()); len(links) > 0 {
			return links[0], true
		}
	}
	return devproject.Project{}, false
}

// checkUnlinked refuses a command that would give a linked directory a project of the dev cluster.
func (w Workplace) checkUnlinked() error {
	if link, linked := w.Link(); linked {
		return ErrLinked(link, "this command works only with the dev cluster")
	}
	return nil
}

// ErrLinked refuses a command that a link rules out, and says how to remove that.
func ErrLinked(link devproject.Project, problem string) error {
	return exit.Usagef("this directory is linked to the context %s, but %s. To remove the link, run `hexrd project forget %s`",
		link.Context, problem, shell.Word(link.Path()))
}

// LinkToContext links the working directory to roles in the chosen context, if the person has them. It replaces an earlier link.
func LinkToContext(ctx context.Context, cfg Config, as string, proxy *devproject.ProxyMode) (link devproject.Project, _ error) {
	w, err := LoadWorkplace()
	switch here := w.Nearest(); {
	case err != nil:
		return link, err
	case w.Dir == "":
		return link, errors.New("the working directory no longer exists")
	case len(here) > 0:
		return link, exit.Usagef("this directory belongs to %s of the dev cluster. Give --context and --as to each run, or first run "+
			"`hexrd project forget %s`", hexrv1.Printable(here[0].Agent), shell.Word(here[0].Path()))
	}
	in, _, err := cfg.chosenContext()
	if err != nil {
		return link, err
	}
	roles, err := signedInRoles(in, as)
	if err != nil {
		return link, err
	}
	shared, err := FromFlags(in.Client(cfg.Flags, contexts.Identity{})).Share(ctx, cfg.Log, roles...) // as each run will
	if err != nil {
		return link, err
	}
	shared.Close()
	link = devproject.Project{Dir: w.Dir, Agent: as, Context: in.Name, ProxyAssumed: true}
	if proxy != nil {
		link.SetProxyMode(*proxy)
	}
	return link, updateLinks(ctx, func(links devproject.Projects) devproject.Projects {
		return links.Without(links.At(w.Dir)...).With(link)
	})
}
