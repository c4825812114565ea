package client

import (
	"context"
	"errors"
	"iter"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// PutOptions are optional parts of a put. The zero value writes to the agent's scope.
type PutOptions struct {
	Scope    string            // a process's name or a full scope
	Expected *uint64           // the version that must be the latest; 0: there is no live one
	Metadata map[string]string // labels, not secret
	Rotation *time.Duration    // between rotations; 0: no schedule; nil: as it was
	Canary   string            // "refuse" refuses its readers, "block" also blocks them; empty: an ordinary secret
	Binding  *hexrv1.Binding   // where brokers may send the value; without targets: agents read it; nil: as it was
	Role     *hexrv1.CloudRole // in place of a value: agents get tokens for it; see IssueToken

	ExpiresIn time.Duration // after which the cluster destroys this version; 0: it stays
	Request   uint64        // the id of the request that this approves; see ApproveRequest

	// Object marks the value as a JSON object whose fields Vault clients see one by one. It needs feature level 1.
	Object bool
}

// At selects a scope and a version to read. The zero value finds the latest version.
type At struct {
	Scope   string // empty: what a provisioner put, else the narrowest of the process's, the agent's, the tenant's
	Version uint64 // 0: the latest
}

func at(opts []At) At {
	if len(opts) == 0 {
		return At{}
	}
	return opts[0]
}

// Put writes the next version of a secret. If the binding has an exchange, value is the secret for that exchange.
func (c *Client) Put(ctx context.Context, path string, value []byte, o PutOptions) (*hexrv1.PutResponse, error) {
	req := &hexrv1.PutRequest{
		Path: path, Value: value, Scope: o.Scope, ExpectedVersion: o.Expected, Metadata: o.Metadata, Binding: o.Binding, Role: o.Role, Canary: o.Canary, Request: o.Request,
		Object: o.Object,
	}
	if o.Binding.GetExchange() != nil {
		req.Value, req.ExchangeSecret = nil, value
	}
	if level := o.level(); level > 0 {
		if err := c.requireLevel(ctx, level); err != nil {
			return nil, err
		}
	}
	if o.ExpiresIn != 0 {
		req.ExpiresIn = durationpb.New(o.ExpiresIn)
	}
	if o.Rotation != nil {
		req.Rotation = durationpb.New(*o.Rotation)
	}
	return c.vault().Put(ctx, req)
}

// level returns the feature level that a put needs.
func (o PutOptions) level() uint32 {
	needsLevel2 := func(t *hexrv1.Target) bool {
		return t.GetPlace() == hexrv1.Place_PATH || t.GetAlsoBearer() || t.GetCa() != "" || t.GetPasswordAuth()
	}
	switch {
	case o.Binding.GetLead() != "", slices.ContainsFunc(o.Binding.GetTargets(), needsLevel2):
		return 2
	case o.Object, o.Binding.GetExchange() != nil, slices.ContainsFunc(o.Binding.GetTargets(), isPostgres):
		return 1
	}
	return 0
}

func isPostgres(t *hexrv1.Target) bool { return t.GetPlace() == hexrv1.Place_POSTGRES }

// Get reads a secret.
func (c *Client) Get(ctx context.Context, path string, opts ...At) (Secret, error) {
	req := &hexrv1.GetRequest{Path: path, Scope: at(opts).Scope, Version: at(opts).Version}
	resp, err := c.vault().Get(ctx, req)
	if err != nil {
		return Secret{}, err
	}
	return toSecret(resp), nil
}

func toSecret(r *hexrv1.GetResponse) Secret {
	return Secret{
		Path: r.GetPath(), Value: NewValue(r.GetValue()), Version: r.GetVersion(), Scope: r.GetScope(),
		Metadata: r.GetMetadata(), CreatedAt: r.GetCreatedAt().AsTime(), Object: r.GetObject(),
	}
}

// Exists reports whether Get would find a current version. It reads only metadata, and the audit records it
// as a describe.
func (c *Client) Exists(ctx context.Context, path, scope string) (bool, error) {
	info, err := c.Describe(ctx, path, scope)
	if errors.Is(err, ErrNotFound) {
		return false, nil
	}
	return err == nil && info.GetDeletedAt() == nil && !info.GetDestroyed(), err
}

// Describe reads a secret's metadata.
func (c *Client) Describe(ctx context.Context, path, scope string) (*hexrv1.SecretInfo, error) {
	resp, err := c.vault().Describe(ctx, &hexrv1.DescribeRequest{Path: path, Scope: scope})
	return resp.GetSecret(), err
}

// Versions lists the versions that are kept.
func (c *Client) Versions(ctx context.Context, path, scope string) (*hexrv1.VersionsResponse, error) {
	return c.vault().Versions(ctx, &hexrv1.VersionsRequest{Path: path, Scope: scope})
}

// maxBatch is how many paths a node takes at once.
const maxBatch = 100

// BatchGet reads many secrets, in one round trip for each hundred: a secret or an error for each
// path, in their order. The error is of the call as a whole.
func (c *Client) BatchGet(ctx context.Context, paths []string, scope string) ([]Result, error) {
	results := make([]Result, 0, len(paths))
	for part := range slices.Chunk(paths, maxBatch) {
		resp, err := c.vault().BatchGet(ctx, &hexrv1.BatchGetRequest{Paths: part, Scope: scope})
		if err != nil {
			return nil, err
		}
		for _, r := range resp.GetResults() {
			out := Result{Path: r.GetPath()}
			if e := r.GetError(); e != nil {
				out.Err = fromMessage(e)
			} else {
				out.Secret = toSecret(r.GetSecret())
			}
			results = append(results, out)
		}
	}
	return results, nil
}

// Result is the answer for one path of a batch.
type Result struct {
	Path   string
	Secret Secret
	Err    error
}

// ListOptions select what List shows.
type ListOptions struct {
	Prefix, Scope  string
	PageSize       uint32
	IncludeDeleted bool
	Overdue        bool // only those whose rotation is overdue

	// AllScopes also lists every scope that is narrower than Scope, in the order of scope, then path. Without a Scope, a provisioner
	// gets its whole tenant. It is not for agents, and needs feature level 3.
	AllScopes bool
}

// List iterates over metadata, page by page. It ends with an error where one
// occurs.
func (c *Client) List(ctx context.Context, o ListOptions) iter.Seq2[*hexrv1.SecretInfo, error] {
	return func(yield func(*hexrv1.SecretInfo, error) bool) {
		req := &hexrv1.ListRequest{
			Prefix: o.Prefix, Scope: o.Scope, PageSize: o.PageSize, IncludeDeleted: o.IncludeDeleted, Overdue: o.Overdue, AllScopes: o.AllScopes,
		}
		if o.AllScopes {
			if err := c.requireLevel(ctx, 3); err != nil {
				yield(nil, err)
				return
			}
		}
		for {
			resp, err := c.vault().List(ctx, req)
			if err != nil {
				yield(nil, err)
				return
			}
			for _, s := range resp.GetSecrets() {
				if !yield(s, nil) {
					return
				}
			}
			if req.PageToken = resp.GetNextPageToken(); req.PageToken == "" {
				return
			}
		}
	}
}

// Delete hides a secret; it can be undeleted for a while.
func (c *Client) Delete(ctx context.Context, path, scope string) (*hexrv1.DeleteResponse, error) {
	return c.vault().Delete(ctx, &hexrv1.DeleteRequest{Path: path, Scope: scope})
}

// Undelete takes a delete back.
func (c *Client) Undelete(ctx context.Context, path, scope string) (*hexrv1.UndeleteResponse, error) {
	return c.vault().Undelete(ctx, &hexrv1.UndeleteRequest{Path: path, Scope: scope})
}

// Destroy makes a version, or with 0 all of them, unreadable for good.
func (c *Client) Destroy(ctx context.Context, path, scope string, version uint64) (*hexrv1.DestroyResponse, error) {
	return c.vault().Destroy(ctx, &hexrv1.DestroyRequest{Path: path, Scope: scope, Version: version})
}

// WhoAmI asks a node whom it takes this process for.
func (c *Client) WhoAmI(ctx context.Context) (*hexrv1.WhoAmIResponse, error) {
	return c.vault().WhoAmI(ctx, &hexrv1.WhoAmIRequest{})
}
