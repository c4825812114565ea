package program

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker"
	"github.com/hexrdev/hexrd/client"
)

// agentSecrets are what a program gets.
type agentSecrets struct {
	plain    map[string]string // values, by variable
	chosen   map[string]string // paths of brokered secrets, by variable; no variable is in both
	brokered []*hexrv1.SecretInfo
	hidden   []*hexrv1.SecretInfo          // also the brokered secrets that the program does not get
	all      map[string]*hexrv1.SecretInfo // what a get would find, by path
	named    map[string]string             // the paths that the user asked for, by variable
}

// placeholderOf returns what a program gets instead of a brokered secret's value.
func placeholderOf(path string, b *hexrv1.Binding) string {
	return b.GetLead() + broker.Placeholder(path)
}

// list finds out which secrets an identity has. It reads no values.
func (s *agentSecrets) list(ctx context.Context, c *client.Client, log *notices) error {
	s.all = map[string]*hexrv1.SecretInfo{}
	undeleted := map[string]*hexrv1.SecretInfo{} // what a get would find if deleted secrets hid no others
	// A path comes once for each scope, the narrowest first. A get finds the first that a provisioner put, or else the first.
	resolve := func(found map[string]*hexrv1.SecretInfo, info *hexrv1.SecretInfo) {
		if first := found[info.GetPath()]; first == nil || info.GetByProvisioner() && !first.GetByProvisioner() {
			found[info.GetPath()] = info
		}
	}
	infos, err := listAll(ctx, c)
	if errors.Is(err, client.ErrInvalid) { // all other classes must name a scope
		return usageError(errors.New("only an agent can run a program: check your identity with `hexrd whoami`"))
	}
	if err != nil {
		return err
	}
	for _, info := range infos {
		if preset, ok := broker.FindPreset(info.GetRole().GetProvider()); ok { // a cloud role in place of a key
			info.Binding = preset.Binding()
		}
		if info.GetOnlyBinding() {
			continue
		}
		if info.GetBinding() != nil {
			s.hidden = append(s.hidden, info)
		}
		if resolve(s.all, info); info.GetDeletedAt() == nil {
			resolve(undeleted, info)
		}
	}
	for _, path := range slices.Sorted(maps.Keys(s.all)) {
		if info := s.all[path]; info.GetDeletedAt() != nil {
			if undeleted[path] != nil {
				log.say("the program can't use %s, because a deleted secret hides it. Whoever deleted that "+
					"secret can remove it with `hexrd destroy %[1]s --all --scope '%s'`", path, info.GetScope())
			}
			delete(s.all, path)
		}
	}
	return nil
}

// Stored is what an agent has in the dev cluster.
type Stored struct {
	Agent hexrv1.ID
	All   map[string]*hexrv1.SecretInfo // what a get would find, by path
	Plain map[string]string             // the values that its programs get, by variable
}

// ReadStored lists the agent's secrets, and reads the plain ones that a program gets as variables.
func ReadStored(ctx context.Context, c *client.Client, devDir string) (Stored, error) {
	r := &role{client: c}
	err := readSecrets(ctx, &Config{DevDir: devDir}, roles{r}, &notices{w: io.Discard})
	return Stored{r.id, r.secrets.all, r.secrets.plain}, err
}
