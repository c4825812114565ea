package tokens

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/credential"
)

const invalidGrant = `{"error": "invalid_grant"}`

func (l *leases) use() client.Used { return use(hexrv1.Exchange_REFRESH_TOKEN, l.committed) }

func TestRejectedGrantIsRetriedWithAGrowingPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := &endpoint{body: invalidGrant}
		cluster := &leases{committed: `{"refresh_token": "first", "revoked": true}`} // as 0.2.0 leaves it
		same := e.source(cluster)
		var attempts []int
		for minute := range 255 {
			expect(t, same, cluster.use(), "hexrd connect")
			expect(t, e.source(cluster), cluster.use(), "hexrd connect") // another broker
			for range e.calls.Swap(0) {
				attempts = append(attempts, minute)
			}
			time.Sleep(time.Minute)
		}
		if !slices.Equal(attempts, []int{0, 1, 3, 7, 15, 31, 63, 127, 191}) {
			t.Errorf("the provider was asked in the minutes %v", attempts)
		}
		e.body = ""
		expect(t, same, cluster.use(), "access-1")
		if g, _ := credential.ParseGrant([]byte(cluster.committed)); g.Revoked || g.Rejections != 0 || g.RefreshToken != "first" {
			t.Errorf("stored %+v", g)
		}
	})
}

func TestAccessTokenOutlastsARejectedRefresh(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, cluster := new(endpoint), new(leases)
		s := e.source(cluster)
		expect(t, s, grantUse, "access-1")
		e.body = invalidGrant
		time.Sleep(10 * time.Minute)
		expect(t, s, cluster.use(), "access-1")
		expect(t, s, cluster.use(), "access-1").Reject()
		expect(t, s, cluster.use(), "hexrd connect")
		if n := e.calls.Load(); n != 2 {
			t.Errorf("%d calls: a 401 shortened the pause", n)
		}
	})
}

func TestCommitOutlastsARefusalOfTheBroker(t *testing.T) {
	for _, refusal := range []error{client.ErrDenied, client.ErrPrecondition, &client.Error{Reason: "INTERNAL"}} {
		synctest.Test(t, func(t *testing.T) {
			cluster := &leases{back: time.Now().Add(time.Hour), refusal: refusal}
			expect(t, (&endpoint{fields: `,"refresh_token": "next"`}).source(cluster), grantUse, "access-1")
			if !strings.Contains(cluster.committed, `"next"`) {
				t.Errorf("%v: stored %s", refusal, cluster.committed)
			}
		})
	}
}

func TestRefreshTokenOutlastsALostLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, cluster := &endpoint{fields: `,"refresh_token": "next"`}, &leases{back: time.Now().Add(lease), refusal: client.ErrConflict}
		s := e.source(cluster)
		expect(t, s, grantUse, ErrUseAgain.Error())
		time.Sleep(lease)
		expect(t, (&endpoint{body: invalidGrant}).source(cluster), grantUse, "hexrd connect") // another broker sends the spent token
		rejected, elsewhere := cluster.use(), cluster.use()
		elsewhere.Exchange.Url = "https://other.test/token"
		expect(t, s, elsewhere, "hexrd connect")
		if expect(t, s, rejected, "access-2"); e.sent != "next" {
			t.Errorf("the broker sent %s", e.sent)
		}
	})
}
