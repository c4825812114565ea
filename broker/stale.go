package broker

import (
	"fmt"
	"net/http"
	"slices"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
)

// checkStale refuses a request whose placeholder has another random lead than the stored key. An import gives each different key
// a new lead, so such a placeholder stands for another key. stored comes with the cluster's decision, so it is always current.
func checkStale(r *http.Request, path, stored string) error {
	if wire.RandomEnd(stored) == "" {
		return nil
	}
	texts := wire.TextsOf(r)
	hasRandomLead := slices.ContainsFunc(wire.LeadsOf(texts, path), func(before string) bool { return wire.RandomEnd(before) != "" })
	if !hasRandomLead || wire.AnyHasLead(texts, path, stored) {
		return nil
	}
	return &client.Error{Code: codes.PermissionDenied, Reason: "STALE_PLACEHOLDER",
		Message: fmt.Sprintf("the placeholder stands for another key than the one that is now stored as %s, so the request was not sent. "+
			"Restart the program. If it has loaded another environment's file, run it with that agent's --as. "+
			"Otherwise it has an old copy of the placeholder: make it read the variable that `hexrd run` sets", path)}
}
