package broker

import (
	"net/http"
	"strings"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// Supabase gives a request the rights of its bearer token, so the service key must not replace a user's.
func TestAlsoBearer(t *testing.T) {
	t.Parallel()
	s, target := newStage(t), inHeader("apikey", "api.other.com", "")
	target.AlsoBearer = true
	s.put(t, "service", realKey, &hexrv1.Binding{Targets: []*hexrv1.Target{target}})
	with := func(authorization []string) reply {
		r := request(t, "GET", s.base+"/api.other.com/rest/v1/rows", "")
		r.Header = http.Header{"Apikey": {"sb_hexr~service"}, "Authorization": authorization}
		return send(t, r)
	}
	for _, own := range [][]string{nil, {"Bearer sb_hexr~service"}} {
		got, seen := with(own), s.services.take()[0].Header
		if seen.Get("Apikey") != realKey || seen.Get("Authorization") != "Bearer "+realKey || strings.Contains(got.body, realKey) {
			t.Errorf("%q: %s; the service got %v", own, got.body, seen)
		}
	}
	for _, foreign := range [][]string{{"Bearer a-user"}, {"Bearer"}, {"Bearer hexr~service", "Bearer a-user"}} {
		s.refused(t, strings.Join(foreign, ", "), with(foreign), "OTHER_AUTHORIZATION")
	}
}
