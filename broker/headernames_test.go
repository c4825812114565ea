package broker

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/wire"
)

func TestHeaderNamesWithPunctuation(t *testing.T) {
	t.Parallel()
	kept := strings.Fields("DEFAULT_PARAMETERS app.tenant x-request_id content_id proxy_country host_name Script-Name")
	dropped := strings.Fields(`x_own_key X.OWN-KEY x_api_key API.KEY X_Host Content_Length content.type Content_Range if_range
		Transfer_Encoding Accept_Encoding grpc_accept_encoding X-HTTP_Method.Override keep_alive Proxy_Authorization
		X_Forwarded_For x.forwarded.host Hexr_Agent_Token a~b a_b!c
		SCRIPT_NAME script.name PATH_INFO Path.Info REMOTE_USER remote.user`)
	for _, name := range slices.Concat(wire.KeyHeaders, unsent) {
		dropped = append(dropped, strings.ReplaceAll(name, "-", "_"))
	}
	overBothProtocols(t, func(t *testing.T, s *stage) {
		for _, keyHeader := range []string{"x-own-key", "X-Own_Key"} {
			s.put(t, "own", realKey, &hexrv1.Binding{Targets: []*hexrv1.Target{inHeader(keyHeader, "api.other.com", "")}})
			r := request(t, "POST", s.base+"/api.other.com/", "{}")
			for _, name := range slices.Concat(kept, dropped) {
				r.Header[name] = []string{"mine"}
			}
			r.Header.Set("My_note", wire.Placeholder("own"))
			if got := send(t, r); got.status != http.StatusOK {
				t.Fatalf("%d %s", got.status, got.body)
			}
			seen := s.services.take()[0].Header
			for _, name := range slices.Concat(kept, dropped) {
				if arrived := seen.Get(name) == "mine"; arrived != slices.Contains(kept, name) {
					t.Errorf("%s arrived: %t", name, arrived)
				}
			}
			if seen.Get(keyHeader) != realKey || seen.Get("My_note") != "" {
				t.Errorf("the service got %v", seen)
			}
		}
	})
}
