package audit

import (
	"cmp"
	"errors"
	"slices"
	"strings"
)

// Query selects audit rows. Empty fields select all.
type Query struct {
	Caller       string // a SPIFFE ID, or agent/TENANT/AGENT or agent/TENANT for all of their processes
	Path         string
	Tenant       string // needs the cluster's TrustDomain
	TrustDomain  string
	Outcome      Outcome
	HideCanaries bool // a read of a canary counts as denied
	Operation    Operation
	Since, Until int64  // unix nanoseconds: Since <= time < Until
	From, Size   uint64 // rows [From, Size)
	Limit        int    // rows returned
	ScanMax      int    // rows looked at
}

// Page is a page of rows, ascending; Next is where the next one begins.
type Page struct {
	Rows [][]byte // encoded
	Next uint64
	Done bool // nothing is left

	Removed uint64 // the query asks for rows before this one, which were removed; 0: it does not

	Looked int // how many rows were decoded to find them
}

// Selects reports whether a row matches the query's filters. It ignores the ranges of index and time, which the store applies.
func (q Query) Selects(r *Row) bool {
	outcome := r.Outcome
	if q.HideCanaries && outcome == Canary {
		outcome = Denied
	}
	return (q.Tenant == "" || q.ofTenant(r)) && q.ofCaller(r) && (q.Path == "" || q.Path == r.Path) &&
		(q.Outcome == 0 || q.Outcome == outcome) && (q.Operation == 0 || q.Operation == r.Operation)
}

var errCaller = errors.New("caller: use agent/TENANT/AGENT, agent/TENANT, or a whole SPIFFE ID as rows show it")

// CheckCaller refuses a caller filter that no row can match, since an empty result would look like a real answer.
func CheckCaller(caller string) error {
	parts := strings.Split(caller, "/")
	switch {
	case strings.Contains(caller, "*"):
		return errCaller
	case caller == "", parts[0] == "agent" && (len(parts) == 2 || len(parts) == 3) && !slices.Contains(parts, ""):
		return nil
	case len(parts) < 4 || parts[0] != "spiffe:", parts[3] == "agent" && len(parts) != 7:
		return errCaller
	}
	return nil
}

// NamesAgent reports whether the query is for all processes of an agent, or of a tenant.
func (q Query) NamesAgent() bool { return strings.HasPrefix(q.Caller, "agent/") }

// ofCaller reports whether a row matches the query's caller, either by its own ID or by the one that an identity rule mapped it to.
func (q Query) ofCaller(r *Row) bool {
	if q.NamesAgent() {
		_, path, _ := strings.Cut(strings.TrimPrefix(cmp.Or(r.TakenFor, r.Caller), "spiffe://"), "/")
		return strings.HasPrefix(path, q.Caller+"/")
	}
	return q.Caller == "" || q.Caller == r.Caller || q.Caller == r.TakenFor
}

// ofTenant reports whether a row belongs to the query's tenant. The caller's tenant decides. If the caller has none, as an
// operator or a stranger, the scope of the access decides.
func (q Query) ofTenant(r *Row) bool {
	own := "spiffe://" + q.TrustDomain + "/"
	caller := strings.Split(strings.TrimPrefix(cmp.Or(r.TakenFor, r.Caller), own), "/")
	switch {
	case len(caller) == 4 && caller[0] == "agent":
		return caller[1] == q.Tenant
	case len(caller) == 4 && caller[0] == "hexr":
		return caller[2] == q.Tenant
	}
	return strings.HasPrefix(r.Scope, own+"agent/"+q.Tenant+"/")
}
