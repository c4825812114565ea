package hide

import (
	"cmp"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/internal/tap"
)

func TestTwoKeysInOneRequest(t *testing.T) {
	t.Parallel()
	const third = "Bd3Hs6Jy1Mk5Pw8Cf2Ru7Ea"
	const keyA, keyB, keyC, hiddenKey = "\nX-A: " + value, "\nX-B: " + other, "\nX-C: " + third, "\nAuthorization: Bearer hexr~H_KEY"
	// Each case asks about A_KEY, after B_KEY and C_KEY were hidden.
	for name, c := range map[string]struct {
		requests, refusal, needs string
		oldBroker                bool
	}{
		"two headers":               {requests: "a.test/" + keyA + keyB},
		"each beside one other":     {requests: "a.test/" + keyA + keyB + then + "a.test/" + keyA + keyC},
		"three headers":             {requests: "a.test/" + keyA + keyB + keyC, refusal: "only two hidden keys"},
		"beside a bearer token":     {requests: "a.test/" + keyA + "\nAuthorization: Bearer " + other, needs: "B_KEY"},
		"as the bearer token":       {requests: "a.test/" + bearer + keyB},
		"beside a user's token":     {requests: "a.test/" + keyA + keyB + "\nAuthorization: Bearer ann", refusal: "different Authorization header"},
		"beside a query":            {requests: "a.test/?k=" + other + keyA, refusal: "both must go in headers"},
		"beside underscores":        {requests: "a.test/" + keyA + "\nApp_key: " + other, refusal: "both must go in headers"},
		"beside telemetry":          {requests: "a.test/" + keyA + "\nBaggage: k=" + other, refusal: "B_KEY in a place that the broker can't fill"},
		"beside a hidden key":       {requests: "a.test/" + keyA + hiddenKey},
		"beside an unbound key":     {requests: "b.test/" + keyA + hiddenKey, needs: "H_KEY"},
		"in a hidden key's place":   {requests: "a.test/" + bearer + "\nX-H: hexr~H_KEY", refusal: "the same header"},
		"beside hidden and more":    {requests: "a.test/" + keyA + keyB + hiddenKey, refusal: "more than two secrets"},
		"an old broker":             {requests: "a.test/" + keyA + keyB, oldBroker: true, refusal: "hexrd dev stop"},
		"an old broker, one hidden": {requests: "a.test/" + keyA + hiddenKey, oldBroker: true, refusal: "hexrd dev stop"},
		"an old broker, one key":    {requests: "a.test/" + keyA, oldBroker: true},
	} {
		t.Run(name, func(t *testing.T) {
			bound := &hexrv1.Binding{Targets: []*hexrv1.Target{{Host: "a.test", Place: hexrv1.Place_BEARER}}}
			keys := keysOf(calls.Stored{
				All:   map[string]*hexrv1.SecretInfo{"A_KEY": {Path: "A_KEY"}, "B_KEY": {Path: "B_KEY"}, "C_KEY": {Path: "C_KEY"}, "H_KEY": {Path: "H_KEY", Binding: bound}},
				Plain: map[string]string{"A_KEY": value, "B_KEY": other, "C_KEY": third},
			})
			o := newObserver(keys)
			for text := range strings.SplitSeq(c.requests, then) {
				r := request("GET", text)
				seen := tap.Request{Request: r, Service: r.Host, Path: r.URL.Path, Brokered: strings.Contains(text, "hexr~"), OneKeyBroker: c.oldBroker}
				o.Serve(httptest.NewRecorder(), seen, http.NotFoundHandler())
			}
			o.running.Wait()
			p, needs := o.propose(keys[0]), ""
			if needed, _ := o.lacks(choice{key: keys[0], approved: p.offers}, nil); needed != nil {
				needs = needed.GetPath()
			}
			refusal := cmp.Or(p.stays, o.clash(keys[0], keys[1:]))
			reveals := slices.ContainsFunc([]string{value, other, third, "--broker none"}, func(text string) bool { return strings.Contains(refusal, text) })
			if !strings.Contains(refusal, c.refusal) || (refusal == "") != (c.refusal == "") || needs != c.needs || reveals {
				t.Errorf("refused with %q and needs %q, want %q and %q", refusal, needs, c.refusal, c.needs)
			}
		})
	}
}
