package vaultapi

import (
	"cmp"
	"net/url"
	"strconv"

	"github.com/hexrdev/hexrd/internal/refusal"
)

// query has the parameters that change an answer of Vault or OpenBao. They ignore unknown ones too.
type query struct {
	version        uint64
	list, scan     bool
	after          string // a key, which need not exist
	limit          int    // 0: all keys
	includeDeleted bool
}

var (
	errQuery = refusal.Invalid("invalid query: give each parameter once, version and limit as whole numbers, " +
		"and list, scan and exclude_deleted as true or false")
	errSnapshot = refusal.Invalid("hexrd cannot read or recover a secret from a snapshot: use an earlier version")
	errHelp     = refusal.Invalid("hexrd has no path help")
)

// parseQuery includes deleted secrets by default, as Vault does, from the feature level at which its deletes keep them.
func parseQuery(raw string, level uint32) (query, error) {
	values, err := url.ParseQuery(raw)
	get := func(name, unset string) string {
		if len(values[name]) > 1 {
			err = errQuery
		}
		return cmp.Or(values.Get(name), unset)
	}
	version, versionErr := strconv.ParseUint(get("version", "0"), 10, 64)
	list, listErr := strconv.ParseBool(get("list", "false"))
	scan, scanErr := strconv.ParseBool(get("scan", "false"))
	limit, limitErr := strconv.Atoi(get("limit", "0"))
	exclude, excludeErr := strconv.ParseBool(get("exclude_deleted", strconv.FormatBool(level < 4)))
	after := get("after", "")
	switch {
	case get("read_snapshot_id", "") != "", get("recover_snapshot_id", "") != "":
		return query{}, errSnapshot
	case get("help", "") != "":
		return query{}, errHelp
	case cmp.Or(err, versionErr, listErr, scanErr, limitErr, excludeErr) != nil:
		return query{}, errQuery
	}
	return query{version: version, list: list, scan: scan, after: after, limit: max(limit, 0), includeDeleted: !exclude}, nil
}
