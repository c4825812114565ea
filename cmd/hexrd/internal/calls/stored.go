package calls

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/notice"
	"github.com/hexrdev/hexrd/internal/presets"
)

// Stored is what an agent has.
type Stored struct {
	Agent hexrv1.ID
	All   map[string]*hexrv1.SecretInfo // what a get would find, by path. It may lack readable secrets in folders
	Plain map[string]string             // the values that its programs get in the dev cluster, by variable
}

// ReadStored lists the agent's secrets, and reads the plain ones that can be variables.
func ReadStored(ctx context.Context, c *client.Client) (Stored, error) {
	all, _, err := ListOwn(ctx, c, &notice.Log{Writer: io.Discard})
	if err != nil {
		return Stored{}, err
	}
	who, err := WhoAmI(ctx, c)
	if err != nil {
		return Stored{}, err
	}
	results, err := GetAll(ctx, c, slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(path string) bool {
		return !environ.IsName(path) || all[path].GetBinding() != nil || all[path].GetRole() != nil
	}))
	plain := map[string]string{}
	for _, r := range results {
		if r.Err == nil && environ.CanHold(r.Path, r.Secret.Text()) {
			plain[r.Path] = r.Secret.Text()
			all[r.Path].Scope, all[r.Path].Version = r.Secret.Scope, r.Secret.Version // a put may have followed the list
		} else if r.Err != nil && !errors.Is(r.Err, client.ErrNotFound) {
			return Stored{}, fmt.Errorf("%s: %w", r.Path, r.Err)
		}
	}
	return Stored{hexrv1.SplitID(who.GetTakenFor()), all, plain}, err
}

// ListOwn returns what an agent's gets would find, by path, and the brokered secrets in all its scopes. It reads no values.
// Of the readable secrets in folders, it may have only those at paths.
func ListOwn(
	ctx context.Context, c *client.Client, log *notice.Log, paths ...string,
) (all map[string]*hexrv1.SecretInfo, hidden []*hexrv1.SecretInfo, _ error) {
	all = map[string]*hexrv1.SecretInfo{}
	undeleted := map[string]*hexrv1.SecretInfo{} // what a get would find if deleted secrets hid no others
	// A path comes once for each scope, the narrowest first. A get finds the first that a provisioner put, or else the first.
	resolve := func(found map[string]*hexrv1.SecretInfo, info *hexrv1.SecretInfo) {
		if first := found[info.GetPath()]; first == nil || info.GetByProvisioner() && !first.GetByProvisioner() {
			found[info.GetPath()] = info
		}
	}
	infos, err := ListBrief(ctx, c, "", paths...)
	if errors.Is(err, client.ErrInvalid) { // all other classes must name a scope
		who, err := WhoAmI(ctx, c)
		return nil, nil, cmp.Or(err, NotAgent(who))
	}
	if err != nil {
		return nil, nil, err
	}
	for _, info := range infos {
		if preset, ok := presets.FindPublic(info.GetRole().GetProvider()); ok { // a cloud role in place of a key
			info.Binding = preset.Binding()
		}
		if info.GetOnlyBinding() {
			continue
		}
		if info.GetBinding() != nil {
			hidden = append(hidden, info)
		}
		if resolve(all, info); info.GetDeletedAt() == nil {
			resolve(undeleted, info)
		}
	}
	for _, path := range slices.Sorted(maps.Keys(all)) {
		if info := all[path]; info.GetDeletedAt() != nil {
			if undeleted[path] != nil {
				log.Say("the program can't use %s, because a deleted secret hides it. Whoever deleted that "+
					"secret can remove it with `hexrd destroy %[1]s --all --scope '%s'`", path, info.GetScope())
			}
			delete(all, path)
		}
	}
	return all, hidden, nil
}
