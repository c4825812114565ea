package caller

import (
	"crypto/x509"
	"net/url"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/certpem"
)

func TestExpiryIsLoggedOnceADay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const day = 24 * time.Hour
		file := filepath.Join(t.TempDir(), "cert.pem")
		issue := func(life time.Duration) {
			id := &url.URL{Scheme: "spiffe", Host: "a.example", Path: "/hexr/backup/b"}
			pair, err := certpem.New(&x509.Certificate{URIs: []*url.URL{id}, NotBefore: time.Now(), NotAfter: time.Now().Add(life)}, nil)
			if err == nil {
				err = os.WriteFile(file, certpem.Encode(pair.Leaf.Raw), 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		var warnings atomic.Int32
		after := func(d time.Duration, want int32, story string) {
			t.Helper()
			time.Sleep(d)
			synctest.Wait()
			if got := warnings.Swap(0); got != want {
				t.Errorf("%s: %d warnings, want %d", story, got, want)
			}
		}

		issue(365 * day)
		time.Sleep(334 * day)
		defer Caller{client: client.Config{CertFile: file}}.ExpiryWatch(func(Expiry) { warnings.Add(1) }).Start(t.Context())()
		after(day-time.Hour, 0, "over 30 days are left")
		after(3*day, 3, "the last 30 days")
		issue(365 * day)
		after(2*day, 0, "it was renewed")
		for range 4 {
			issue(time.Hour)
			after(30*time.Minute, 0, "software renews a short certificate at half of its life")
		}
		after(2*day, 1, "that software has stopped")
	})
}
