package dev

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"

	"github.com/hexrdev/hexrd/client"
)

const (
	maxSVIDTTL    = 30 * 24 * time.Hour
	maxIdentities = 1000 // that the supervisor serves at once; the roles of a program count as one
	// maxRoles of one program arrive in one message of the Workload API, which gRPC's clients limit to 4 MiB.
	maxRoles = 2000
)

// Environment variables of a program that has an identity of the dev cluster.
const (
	envVaultURL = "HEXR_VAULT_URL"
	envCAFile   = "HEXR_CA_FILE"
	// DirEnv names the cluster's directory to `hexrd run`, which asks there for a broker.
	DirEnv = "HEXR_DEV_DIR"
	// ContextEnv selects a person's context, which is another cluster. No program that hexrd starts inherits it.
	ContextEnv = "HEXR_CONTEXT"
)

// identityRequest asks the supervisor for an identity.
type identityRequest struct {
	ID  string        `json:"id"`  // see ParseID; for a program several, with commas between
	TTL time.Duration `json:"ttl"` // of its SVIDs, in nanoseconds; 0: the cluster's default
}

// Access is how a program calls the cluster with its identities, for as long as the cluster runs.
type Access struct {
	Socket string   `json:"socket"` // of its Workload API
	Addrs  []string `json:"addrs"`  // of the nodes
	Bundle string   `json:"bundle"` // file with the CA
	Dir    string   `json:"dir"`    // of the cluster
}

// Environment is the variables that say so.
func (a Access) Environment() []string {
	return []string{
		client.SocketEnv + "=" + a.Socket, client.AddrEnv + "=" + strings.Join(a.Addrs, ","),
		envVaultURL + "=https://" + a.Addrs[0], envCAFile + "=" + a.Bundle, DirEnv + "=" + a.Dir,
	}
}

// Variables is Environment by name.
func (a Access) Variables() map[string]string {
	vars := map[string]string{}
	for _, variable := range a.Environment() {
		name, value, _ := strings.Cut(variable, "=")
		vars[name] = value
	}
	return vars
}

// Access serves identities to a program: one or several IDs (see ParseID) with commas between.
func (c *Cluster) Access(ctx context.Context, ids string, ttl time.Duration) (Access, error) {
	ttl, err := c.life(ttl)
	if err != nil {
		return Access{}, err
	}
	parsed, err := c.parseIDs(strings.Split(ids, ","))
	if err != nil {
		return Access{}, err
	}
	name := "as-" + short(fmt.Sprint(parsed, ttl)) + ".sock"
	c.mu.Lock()
	defer c.mu.Unlock()
	api := c.identities[name]
	if api == nil {
		if len(c.identities) == maxIdentities {
			return Access{}, fmt.Errorf("this dev cluster has reached its limit of %d identities: restart it", maxIdentities)
		}
		if api, err = c.serveIdentities(ctx, parsed, name, ttl, false); err != nil {
			return Access{}, err
		}
		c.identities[name] = api
	}
	running := func(n nodeState) int {
		if m := c.nodes[n.ID]; m != nil && m.process.status() == "running" {
			return 0
		}
		return 1
	}
	nodes := slices.Clone(c.state.Nodes) // those that run come first: not every program tries a second address
	slices.SortStableFunc(nodes, func(a, b nodeState) int { return running(a) - running(b) })
	access := Access{Socket: api.Address(), Bundle: c.layout.Bundle(), Dir: c.layout.Dir}
	for _, n := range nodes {
		access.Addrs = append(access.Addrs, n.Address)
	}
	return access, nil
}

func (c *Cluster) parseIDs(ids []string) (parsed []spiffeid.ID, err error) {
	for _, id := range ids {
		one, err := ParseID(c.td, id)
		if err != nil {
			return nil, err
		}
		parsed = append(parsed, one)
	}
	return parsed, nil
}

// life is how long an SVID lives that is asked for.
func (c *Cluster) life(asked time.Duration) (time.Duration, error) {
	switch {
	case asked < 0 || asked > maxSVIDTTL:
		return 0, fmt.Errorf("the lifetime of a dev SVID is at most %s", maxSVIDTTL)
	case asked == 0:
		return c.cfg.ttl(), nil
	}
	return asked, nil
}

// Serve serves identities (see ParseID) on a socket of their own, until the caller closes it.
func (c *Cluster) Serve(ctx context.Context, ids ...string) (*WorkloadServer, error) {
	parsed, err := c.parseIDs(ids)
	if err != nil {
		return nil, err
	}
	return c.serveIdentities(ctx, parsed, "id-"+short(rand.Text())+".sock", c.cfg.ttl(), false)
}

func (c *Cluster) serveIdentity(ctx context.Context, path, socketName string, node bool) (*WorkloadServer, error) {
	id, err := spiffeid.FromPath(c.td, path)
	if err != nil {
		return nil, err
	}
	return c.serveIdentities(ctx, []spiffeid.ID{id}, socketName, c.cfg.ttl(), node)
}

func (c *Cluster) serveIdentities(ctx context.Context, ids []spiffeid.ID, socketName string, ttl time.Duration, node bool) (*WorkloadServer, error) {
	socket, err := socketPath(c.cfg.Dir, socketName)
	if err != nil {
		return nil, err
	}
	return ServeWorkload(ctx, socket, func(context.Context) (Issued, error) {
		all := make([]Issued, len(ids))
		for i, id := range ids {
			var err error
			if all[i], err = c.ca.Issue(id, ttl, node); err != nil {
				return Issued{}, err
			}
		}
		all[0].Others = all[1:]
		return all[0], nil
	})
}
