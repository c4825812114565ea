package vaultapi

import (
	"context"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/refusal"
)

const (
	maxKeys  = 10_000 // of one answer
	pageSize = 1000
)

var errTooManyKeys = refusal.Invalid("this folder has more than 10,000 keys: page with after and limit, use `hexrd list`, or split it into subfolders")

// list returns all the keys that the query asks for, or an error.
func (r *Request) list(ctx context.Context) (*answer, error) {
	q, folder := r.query, strings.TrimSuffix(r.path, "/")
	if folder != "" {
		if folder += "/"; !possible(folder + "k") {
			return nil, errNotFound
		}
	}
	var keys []string
	for token, more := "", true; more; more = token != "" {
		page, err := call[*hexrv1.ListResponse](ctx, r.node, hexrv1.Vault_List_FullMethodName, &hexrv1.ListRequest{
			Prefix: folder, Scope: r.mount.scope, Folders: !q.scan, IncludeDeleted: q.includeDeleted, PageSize: pageSize, PageToken: token,
		})
		if err != nil {
			return nil, err
		}
		for _, path := range sortedPaths(page) {
			if key := strings.TrimPrefix(path, folder); key > q.after { // also skips the same path in another scope
				keys, q.after = append(keys, key), key
			}
		}
		token = page.GetNextPageToken()
		if q.limit > 0 && len(keys) >= q.limit {
			keys, token = keys[:q.limit], ""
		}
		if len(keys) > maxKeys {
			return nil, errTooManyKeys
		}
	}
	if len(keys) == 0 {
		return nil, errNotFound
	}
	return &answer{Data: object{"keys": keys}}, nil
}

// sortedPaths merges a page's secrets and folders. None of them sorts before a path of an earlier page.
func sortedPaths(page *hexrv1.ListResponse) []string {
	paths := slices.Clone(page.GetFolders())
	for _, s := range page.GetSecrets() {
		if !s.GetOnlyBinding() {
			paths = append(paths, s.GetPath())
		}
	}
	slices.Sort(paths)
	return paths
}
