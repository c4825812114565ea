package ui

import (
	"errors"
	"html"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestSecretSaysHowFarItLooked: on a busy cluster, a read leaves the feed within two minutes.
func TestSecretSaysHowFarItLooked(t *testing.T) {
	t.Parallel()
	const path, scope = "warehouse/password", "spiffe://hexr.cloud/agent/acme/*"
	c := testcluster.Start(t, 1)
	fill(t, c)
	for id, accesses := range map[string]string{"/hexr/operator/zoe": "accesses", "/agent/acme/bot/main": "accesses by this identity"} {
		s := open(t, Config{Client: client.Config{Addrs: c.Addresses(), Socket: c.Socket(id, time.Hour)}})
		v, feed := visit(t, s), &s.current().feed
		shows := func(want string) {
			t.Helper()
			if _, body := v.get("secret?path=" + path + "&scope=" + scope); !strings.Contains(html.UnescapeString(body), want) {
				t.Errorf("the page of %s lacks %q:\n%s", id, want, body)
			}
		}
		feed.close()
		feed.rows, feed.err = nil, errors.New("no leader")
		shows("no audit rows to search")
		shows("Cannot load new accesses")

		read := time.Now().Add(-2 * time.Minute)
		at := func(row uint64) *timestamppb.Timestamp {
			return timestamppb.New(read.Add(time.Duration(row) * 20 * time.Millisecond))
		}
		_ = feed.add(&hexrv1.AuditRow{Time: at(0), Operation: "get", Path: path, Scope: scope})
		shows("Showing the newest " + accesses + " between " + exact(at(0)))
		for row := uint64(1); row <= maxRows; row++ {
			_ = feed.add(&hexrv1.AuditRow{Index: row, Time: at(row), Operation: "get", Path: "other"})
		}
		shows("No " + accesses + " between " + exact(at(1)) + " and " + exact(at(maxRows)))
		shows("hexrd audit query --path " + path)
	}
}
